#include "cluster/kvagent/log.h"

#include <unistd.h>

#include "base/check.h"
#include "base/logger.h"

namespace keelson::agent {
namespace {

// One call writes the line, so that lines of several threads stay whole. A failure loses the line.
void WriteLogLine(std::string_view line) {
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, line.data(), line.size());
}

}  // namespace

void Log(std::string_view level, std::string_view message, const JsonObject& fields) {
  LogLevel parsed = LogLevel::kInfo;
  const bool known = ParseLogLevel(level, &parsed);
  KEELSON_CHECK(known, "callers name a level of the logger");
  Logger(LogLevel::kDebug, WriteLogLine, LogTimeNow).LogObject(parsed, "", message, fields);
}

}  // namespace keelson::agent
