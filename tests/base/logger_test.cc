#include "base/logger.h"

#include <gtest/gtest.h>

namespace keelson {
namespace {

std::string LineOf(LogFormat format) {
  std::string line;
  const Logger logger(
      LogLevel::kInfo, [&line](std::string_view text) { line += text; },
      [] { return std::string("2026-01-02T03:04:05.000006Z"); }, format);
  logger.Debug("server/x", "not shown");
  logger.Warn("server/x", "disk \"a\" is slow", {{"took-ms", 12}, {"full", false}});
  return line;
}

TEST(LoggerTest, ALineIsAnObject) {
  EXPECT_EQ(LineOf(LogFormat::kJson),
            "{\"level\":\"warn\",\"ts\":\"2026-01-02T03:04:05.000006Z\",\"caller\":\"server/x\","
            "\"msg\":\"disk \\\"a\\\" is slow\",\"took-ms\":12,\"full\":false}\n");
}

TEST(LoggerTest, ForPeopleItIsColumns) {
  EXPECT_EQ(LineOf(LogFormat::kConsole),
            "2026-01-02T03:04:05.000006Z\twarn\tserver/x\tdisk \"a\" is slow\t"
            "{\"took-ms\":12,\"full\":false}\n");
}

TEST(LoggerTest, ANameInAMessageForPeopleCannotWriteLinesOrCommandTheTerminal) {
  std::string line;
  const Logger logger(
      LogLevel::kInfo, [&line](std::string_view text) { line += text; },
      [] { return std::string("now"); }, LogFormat::kConsole);
  logger.Info("server/x", "no quorum: m\n2\x1b[2J \"a\\b\"");
  EXPECT_EQ(line, "now\tinfo\tserver/x\tno quorum: m\\n2\\u001b[2J \"a\\b\"\n");
}

std::string JsonLineOf(std::string_view message, const JsonObject& fields) {
  std::string line;
  const Logger logger(
      LogLevel::kInfo, [&line](std::string_view text) { line += text; },
      [] { return std::string("now"); });
  logger.LogObject(LogLevel::kDebug, "", "not shown", fields);
  logger.LogObject(LogLevel::kInfo, "", message, fields);
  return line;
}

TEST(LoggerTest, ALineWithoutACallerHasNoSuchField) {
  EXPECT_EQ(JsonLineOf("joined", JsonObject().Raw("ports", "[80]")),
            R"({"level":"info","ts":"now","msg":"joined","ports":[80]})"
            "\n");
}

TEST(LoggerTest, BytesThatAreNotUtf8AreReplaced) {
  EXPECT_EQ(JsonLineOf("\xc3\xa4\xff!", {}),
            "{\"level\":\"info\",\"ts\":\"now\",\"msg\":\"\xc3\xa4\xef\xbf\xbd!\"}\n");
}

TEST(LoggerTest, LevelsMayHaveTheNamesThatEtcdTakes) {
  LogLevel level = LogLevel::kInfo;
  for (const char* text : {"warn", "WARN", "warning"}) {
    EXPECT_TRUE(ParseLogLevel(text, &level)) << text;
    EXPECT_EQ(level, LogLevel::kWarn) << text;
  }
  EXPECT_TRUE(ParseLogLevel("dpanic", &level));
  EXPECT_EQ(level, LogLevel::kFatal);
  EXPECT_FALSE(ParseLogLevel("loud", &level));
}

}  // namespace
}  // namespace keelson
