#include "cluster/net/process/state_saver.h"

#include <string>
#include <vector>

#include "absl/synchronization/notification.h"
#include "gmock/gmock.h"

namespace keelson::net {
namespace {

using ::testing::ElementsAre;

class StateSaverTest : public ::testing::Test {
 protected:
  absl::Status Write(const std::string& text) {
    if (text == "slow") {
      disk_is_busy_.Notify();
      disk_is_free_.WaitForNotification();
    }
    written_.push_back(text);
    return text == "big" ? absl::ResourceExhaustedError("full") : absl::OkStatus();
  }

  void SaveEach(const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
      saver_.Save(text);
      saver_.Flush();
    }
  }

  absl::Notification disk_is_busy_, disk_is_free_;
  std::vector<std::string> written_, logged_;
  StateSaver saver_{{.write = [this](const std::string& text) { return Write(text); },
                     .log = [this](const std::string& line) { logged_.push_back(line); }}};
};

TEST_F(StateSaverTest, StatesDoNotWaitForADiskThatHangsAndTheLastOneIsWritten) {
  saver_.Save("slow");
  disk_is_busy_.WaitForNotification();
  for (const char* const text : {"second", "third"}) {
    saver_.Save(text);
    saver_.AwaitBriefly();
  }
  disk_is_free_.Notify();
  saver_.Flush();
  EXPECT_THAT(written_, ElementsAre("slow", "third"));
}

TEST_F(StateSaverTest, ARepeatedStateIsWrittenAgainOnlyAfterAFailureWhichIsLoggedOnce) {
  SaveEach({"small", "small", "big", "big", "small"});
  EXPECT_THAT(written_, ElementsAre("small", "big", "big", "small"));
  EXPECT_THAT(logged_, ElementsAre("full"));
}

}  // namespace
}  // namespace keelson::net
