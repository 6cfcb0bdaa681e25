#include "cluster/backup/place_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "base/files.h"
#include "tests/harness/temp_dir.h"

namespace keelson::backup {
namespace {

class PlaceFileTest : public ::testing::Test {
 protected:
  PlaceFileTest() {
    std::filesystem::create_directories(At("saved/a"));
    std::filesystem::create_directories(At("live"));
    std::ofstream(At("saved/a/file")) << "saved";
  }
  std::filesystem::path At(const std::string& name) const { return root_.path() + "/" + name; }
  std::string Read(const std::string& name) const { return ReadFileContent(At(name)).value_or(""); }
  absl::StatusOr<Placed> Place(const std::string& path = "a/file") const {
    return PlaceFile(At("saved"), At("live"), path, ".before");
  }

  const testing::TempDir root_;
};

TEST_F(PlaceFileTest, ADeletedFileReturnsWithItsDirectoryModeAndTime) {
  permissions(At("saved/a"), std::filesystem::perms::all);
  ASSERT_EQ(Place().value(), Placed::kNew);
  EXPECT_EQ(Read("live/a/file"), "saved");
  EXPECT_EQ(std::filesystem::status(At("live/a")).permissions(), std::filesystem::perms::all);
  EXPECT_TRUE(last_write_time(At("live/a/file")) == last_write_time(At("saved/a/file")));
}

TEST_F(PlaceFileTest, AFileIsReplacedOnlyOnceItIsClosedAndThenStaysBeside) {
  create_directory(At("live/a"));
  std::ofstream writer(At("live/a/file"));
  writer << "newer";
  EXPECT_THAT(Place().status().ToString(), ::testing::HasSubstr("has the file open"));
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(At("live/a")), {}), 1);
  writer.close();
  ASSERT_EQ(Place().value(), Placed::kReplaced);
  EXPECT_EQ(Read("live/a/file"), "saved");
  EXPECT_EQ(Read("live/a/file.before"), "newer");
}

TEST_F(PlaceFileTest, NothingIsWrittenThroughALinkOrForAnythingButAFile) {
  create_directory(At("other"));
  create_symlink(At("other"), At("live/a"));
  for (const char* path : {"a/file", "a", "../saved/a/file", "absent"})
    EXPECT_FALSE(Place(path).ok()) << path;
  EXPECT_TRUE(is_empty(At("other")));
}

}  // namespace
}  // namespace keelson::backup
