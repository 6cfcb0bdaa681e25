#include "base/flag_reader.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace keelson {
namespace {

using ::testing::ElementsAre;

// Reads for a program that has the switch "quiet" and the flag "port".
std::vector<std::string> ReadFlags(const std::vector<std::string>& words) {
  std::vector<std::string> read;
  for (FlagReader reader(words); reader.Next();) {
    if (!reader.is_flag()) {
      read.push_back("word " + reader.word());
    } else if (reader.name() == "quiet") {
      read.push_back("quiet " + reader.SwitchValue());
    } else if (reader.name() == "port") {
      read.push_back("port " + reader.TakeValue().value_or("(none)"));
    } else {
      read.push_back("unknown " + reader.name());
      reader.SkipLikelyValue();
    }
  }
  return read;
}

TEST(FlagReaderTest, AValueFollowsAnEqualsSignOrIsTheNextWord) {
  EXPECT_THAT(ReadFlags({"--port=a=b", "-port", "-1", "--port=", "x", "--port"}),
              ElementsAre("port a=b", "port -1", "port ", "word x", "port (none)"));
}

TEST(FlagReaderTest, ASwitchLeavesTheNextWord) {
  EXPECT_THAT(ReadFlags({"--quiet", "false", "-quiet=false"}),
              ElementsAre("quiet true", "word false", "quiet false"));
}

TEST(FlagReaderTest, ASingleDashIsAWordAndTwoAreAFlagWithoutAName) {
  EXPECT_THAT(ReadFlags({"-", "", "--"}), ElementsAre("word -", "word ", "unknown "));
}

TEST(FlagReaderTest, AnUnknownFlagTakesItsValueButNoOtherFlag) {
  EXPECT_THAT(ReadFlags({"--a", "1", "--b", "--c=2", "x"}),
              ElementsAre("unknown a", "unknown b", "unknown c", "word x"));
}

}  // namespace
}  // namespace keelson
