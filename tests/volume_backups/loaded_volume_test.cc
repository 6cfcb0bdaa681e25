#include "cluster/backup/loaded_volume.h"

#include <filesystem>
#include <fstream>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/harness/temp_dir.h"

namespace keelson::backup {
namespace {

using ::testing::HasSubstr;

class LoadedVolumeTest : public ::testing::Test {
 protected:
  static constexpr size_t kDumpSize = 1000;

  LoadedVolumeTest() {
    std::filesystem::create_directory(volume_);
    std::ofstream(dump_) << std::string(kDumpSize, 'x');
  }

  void Write(const std::string& name, size_t size) {
    std::ofstream(volume_ + "/" + name) << std::string(size, 'x');
  }
  LoadedVolume Loaded(int64_t saved_bytes = 8192) {
    return {{.volume = "shop_rows", .bytes = saved_bytes}, dump_, volume_};
  }

  const testing::TempDir directory_;
  const std::string dump_ = directory_.path() + "/dump";
  const std::string volume_ = directory_.path() + "/data";
};

TEST_F(LoadedVolumeTest, AVolumeMayStayEmptyOnlyIfItWasEmptyAtItsBackup) {
  EXPECT_THAT(std::string(Loaded().Check().message()), HasSubstr("has left the volume empty"));
  EXPECT_EQ(Loaded(0).Check(), absl::OkStatus());
  EXPECT_EQ(Loaded(4096).Check(), absl::OkStatus());
}

TEST_F(LoadedVolumeTest, AServiceMayWriteItsDataOnlyAtItsStop) {
  const LoadedVolume loaded = Loaded();
  Write("rows", 10);
  EXPECT_EQ(loaded.Check(), absl::OkStatus());
}

TEST_F(LoadedVolumeTest, ADumpThatTheServiceOverwritesAtItsStopIsNotRestored) {
  Write("dump.rdb", kDumpSize);
  const LoadedVolume loaded = Loaded();
  Write("dump.rdb", 88);
  EXPECT_THAT(std::string(loaded.Check().message()), HasSubstr("overwrote dump.rdb in shop_rows"));
}

TEST_F(LoadedVolumeTest, AServiceMaySaveTheLoadedDataAgainAndRemoveOtherCopies) {
  Write("dump.rdb", kDumpSize);
  Write("input", kDumpSize);
  const LoadedVolume loaded = Loaded();
  Write("dump.rdb", kDumpSize - 20);
  std::filesystem::remove(volume_ + "/input");
  EXPECT_EQ(loaded.Check(), absl::OkStatus());
}

}  // namespace
}  // namespace keelson::backup
