#include "base/escape.h"

#include <gtest/gtest.h>

#include "base/logger.h"

namespace keelson {
namespace {

TEST(EscapeTest, ControlCharactersAndInvalidUtf8BecomeVisible) {
  EXPECT_EQ(EscapeControls("a\n\t\r\x1b[m\x7f"), "a\\n\\t\\r\\x1b[m\\x7f");
  EXPECT_EQ(EscapeControls("\xc2\x80\xc2\x9f\x9b\xff\xc2"), "\\xc2\\x80\\xc2\\x9f\\x9b\\xff\\xc2");
}

TEST(EscapeTest, PrintableAndEscapedTextStaysAsItIs) {
  const std::string text = "\xc2\xa0\xc3\x9b \xe2\x82\xac \\x1b \\n";
  EXPECT_EQ(EscapeControls(text), text);
  EXPECT_EQ(EscapeJsonControls(text), text);
}

TEST(EscapeTest, AMessageKeepsItsLines) { EXPECT_EQ(EscapeMessage("a\n\tb\r"), "a\n\tb\\r"); }

TEST(EscapeTest, ALogLineHasNoC1Control) {
  std::string line;
  const Logger logger(
      LogLevel::kInfo, [&line](std::string_view text) { line = text; }, [] { return "now"; });
  logger.LogObject(LogLevel::kInfo, "", "m\xc2\x9b", JsonObject().Raw("k", "\"\xc2\x85\x7f\""));
  EXPECT_EQ(line, R"({"level":"info","ts":"now","msg":"m\u009b","k":"\u0085\u007f"})"
                  "\n");
}

}  // namespace
}  // namespace keelson
