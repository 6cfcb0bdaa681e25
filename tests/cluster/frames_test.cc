#include "cluster/drivers/engine/frames.h"

#include <string>

#include "gtest/gtest.h"

namespace keelson {
namespace {

std::string Frame(char stream, const std::string& text) {
  return std::string{stream, 0, 0, 0, 0, 0, 0, static_cast<char>(text.size())} + text;
}

TEST(FramesTest, OutputIsTheSameHoweverItIsCut) {
  const std::string bytes =
      Frame(1, "one\ntw") + Frame(2, "bad\n") + Frame(1, "o\n") + Frame(1, "");
  for (size_t size = 1; size <= bytes.size(); ++size) {
    std::string said;
    engine::Lines lines([&said](std::string_view line, bool error) {
      said.append(error ? "!" : "").append(line).append(";");
      return true;
    });
    engine::Frames frames(
        true, [&](std::string_view text, bool error) { return lines.Add(text, error); });
    for (size_t at = 0; at < bytes.size(); at += size) {
      ASSERT_TRUE(frames.Add(std::string_view(bytes).substr(at, size)));
    }
    EXPECT_EQ(said, "one;!bad;two;") << "in parts of " << size;
  }
}

}  // namespace
}  // namespace keelson
