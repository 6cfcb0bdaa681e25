#include "cluster/backup/spool.h"

#include <filesystem>

#include "gtest/gtest.h"
#include "tests/harness/temp_dir.h"

namespace keelson::backup {
namespace {

class SpoolTest : public ::testing::Test {
 protected:
  absl::Status Pass(const restic::Source& source) {
    return Spool(source, directory_.path(), [this](std::string_view part) {
      received_.append(part);
      return absl::OkStatus();
    });
  }

  const testing::TempDir directory_;
  std::string received_;
};

TEST_F(SpoolTest, ADumpNeverWaitsForTheTargetAndArrivesWhole) {
  std::string dump;
  const restic::Source source = [&](const restic::Sink& sink) {
    absl::Status status;
    for (char letter = 'a'; letter <= 'z'; ++letter) {
      const std::string part(50'001, letter);
      dump += part;
      status.Update(sink(part));
    }
    EXPECT_EQ(received_.size(), 0u);
    return status;
  };
  EXPECT_EQ(Pass(source), absl::OkStatus());
  EXPECT_TRUE(received_ == dump);
  EXPECT_TRUE(std::filesystem::is_empty(directory_.path()));
}

TEST_F(SpoolTest, NoPartOfAFailedDumpReachesTheTarget) {
  const restic::Source source = [](const restic::Sink& sink) {
    EXPECT_EQ(sink("begin"), absl::OkStatus());
    return absl::UnknownError("code 1");
  };
  EXPECT_EQ(Pass(source), absl::UnknownError("code 1"));
  EXPECT_EQ(received_, "");
}

}  // namespace

}  // namespace keelson::backup
