// How the engine's messages become the lines of a log.
#include "cluster/drivers/engine/log_decoder.h"

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/log_tail.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace keelson::engine {
namespace {

using ::testing::ElementsAre;

std::string LogFrame(const std::string& message, char stream = 1) {
  const auto byte = [&message](int shift) { return static_cast<char>(message.size() >> shift); };
  return std::string{stream, 0, 0, 0, byte(24), byte(16), byte(8), byte(0)} + message;
}

// Returns "TIME|TEXT" for each line, with "!" in front of an error.
std::vector<std::string> Decode(bool terminal, std::string_view bytes, size_t piece = 1000) {
  std::vector<std::string> lines;
  LogDecoder decoder(terminal, [&lines](const LogLine& line) {
    lines.emplace_back(line.error ? "!" : "").append(line.time).append("|").append(line.text);
    return true;
  });
  for (size_t at = 0; at < bytes.size(); at += piece) decoder.Add(bytes.substr(at, piece));
  decoder.Finish();
  return lines;
}

class LogDecoderTest : public ::testing::Test {
 protected:
  const std::string part_ = std::string(16384, 'x');
};

TEST_F(LogDecoderTest, ALastLineWithoutANewlineIsKept) {
  EXPECT_THAT(Decode(false, LogFrame("T1 one\n") + LogFrame("T2 \n") + LogFrame("T3 last")),
              ElementsAre("T1|one", "T2|", "T3|last"));
  EXPECT_THAT(Decode(true, "T1 one\r\nT2 last", 1), ElementsAre("T1|one\r", "T2|last"));
  EXPECT_THAT(Decode(false, LogFrame("T1 " + part_)), ElementsAre("T1|" + part_));
}

TEST_F(LogDecoderTest, TheLastOutputBeforeARestartIsALineOfItsOwn) {
  EXPECT_THAT(Decode(false, LogFrame("T1 dying") + LogFrame("T2 starting\n")),
              ElementsAre("T1|dying", "T2|starting"));
}

TEST_F(LogDecoderTest, ThePartsOfALongLineAreJoinedWithoutTheirTimes) {
  const std::string framed = LogFrame("T1 " + part_) + LogFrame("T2 bad\n", 2) +
                             LogFrame("T1 " + part_) + LogFrame("T1 end\n");
  const std::string line = absl::StrCat("T1|", part_, part_, "end");
  EXPECT_THAT(Decode(false, framed), ElementsAre("!T2|bad", line));
  EXPECT_THAT(Decode(true, absl::StrCat("T1 ", part_, "T1 ", part_, "T1 end\nT2 next\n")),
              ElementsAre(line, "T2|next"));
}

TEST_F(LogDecoderTest, ALineThatIsTooLongForOneMessageComesInPieces) {
  std::string framed;
  for (int i = 0; i < 65; ++i) framed += LogFrame("T1 " + part_);
  const std::vector<std::string> lines = Decode(false, framed);
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].size(), LogDecoder::kMaxLineBytes + 3);
  EXPECT_EQ(lines[1], "T1|" + part_);
}

TEST_F(LogDecoderTest, ATailHasTheNewestLinesThatFitItsSize) {
  const auto operation = ReadLogTail(Container(), {.lines = 10, .bytes = 12});
  operation.request.take(LogFrame("T1 one\n") + LogFrame("T2 two\n") + LogFrame("T3 three"));
  const auto tail = operation.read({.status = 200});
  ASSERT_EQ(tail->size(), 2U);
  EXPECT_EQ(tail->front().text, "two");
  EXPECT_EQ(tail->back().text, "three");
}

}  // namespace
}  // namespace keelson::engine
