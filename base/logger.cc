#include "base/logger.h"

#include <chrono>
#include <cstdio>
#include <ctime>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/escape.h"
#include "base/utf8.h"
#include "base/view.h"

namespace keelson {
namespace {

constexpr std::string_view kLevelNames[] = {"debug", "info", "warn", "error", "fatal"};

// Escapes control characters: a name or a key must not begin lines of the log, nor command the
// terminal that shows it.
void AppendVisible(char c, std::string* out) {
  const auto byte = static_cast<unsigned char>(c);
  if (c == '\n') {
    out->append("\\n");
  } else if (byte < 0x20 || byte == 0x7f) {
    absl::StrAppendFormat(out, "\\u%04x", byte);
  } else {
    out->push_back(c);
  }
}

void AppendQuoted(std::string_view text, std::string* out) {
  out->push_back('"');
  while (!text.empty()) {
    const size_t length = Utf8Length(text);
    if (length == 1) {
      if (text[0] == '"' || text[0] == '\\') out->push_back('\\');
      AppendVisible(text[0], out);
    } else {
      // JSON is UTF-8, so other bytes become U+FFFD.
      out->append(length > 0 ? text.substr(0, length) : "\xef\xbf\xbd");
    }
    text.remove_prefix(length > 0 ? length : 1);
  }
  out->push_back('"');
}

void AppendValue(const LogField::Value& value, std::string* out) {
  if (const auto* text = std::get_if<std::string>(&value)) return AppendQuoted(*text, out);
  if (const auto* flag = std::get_if<bool>(&value)) {
    out->append(*flag ? "true" : "false");
  } else if (const auto* i = std::get_if<int64_t>(&value)) {
    absl::StrAppend(out, *i);
  } else if (const auto* u = std::get_if<uint64_t>(&value)) {
    absl::StrAppend(out, *u);
  } else {
    absl::StrAppend(out, std::get<double>(value));
  }
}

std::string ObjectOf(std::initializer_list<LogField> fields) {
  std::string object = "{";
  for (const LogField& field : fields) {
    if (object.size() > 1) object.push_back(',');
    AppendQuoted(field.key, &object);
    object.push_back(':');
    AppendValue(field.value, &object);
  }
  object.push_back('}');
  return object;
}

}  // namespace

bool ParseLogLevel(std::string_view text, LogLevel* level) {
  // Names of zap's levels, which etcd takes in small and in capital letters.
  const std::string small = absl::AsciiStrToLower(ToAbsl(text));
  text = small;
  if (text == "panic" || text == "dpanic") text = "fatal";
  if (text == "warning") text = "warn";
  if (text.empty()) text = "info";
  for (int i = 0; i < 5; ++i) {
    if (text == kLevelNames[i]) {
      *level = static_cast<LogLevel>(i);
      return true;
    }
  }
  return false;
}

void Logger::Log(LogLevel level, std::string_view caller, std::string_view message,
                 std::initializer_list<LogField> fields) const {
  if (level >= threshold_ && sink_) Write(level, caller, message, ObjectOf(fields));
}

void Logger::LogObject(LogLevel level, std::string_view caller, std::string_view message,
                       const JsonObject& fields) const {
  if (level >= threshold_ && sink_) Write(level, caller, message, fields.Done());
}

void Logger::Write(LogLevel level, std::string_view caller, std::string_view message,
                   std::string_view fields) const {
  const absl::string_view name = ToAbsl(kLevelNames[static_cast<int>(level)]);
  const bool has_fields = fields != "{}";
  std::string line;
  if (format_ == LogFormat::kConsole) {
    line = absl::StrCat(now_(), "\t", name, "\t", ToAbsl(caller), "\t");
    std::string visible;
    for (const char c : message) AppendVisible(c, &visible);
    line += EscapeControls(visible);
    if (has_fields) line.append("\t").append(fields);
  } else {
    line = absl::StrCat("{\"level\":\"", name, "\",\"ts\":\"", now_(), "\"");
    if (!caller.empty()) {
      line.append(",\"caller\":");
      AppendQuoted(caller, &line);
    }
    line.append(",\"msg\":");
    AppendQuoted(message, &line);
    line.append(has_fields ? "," : "").append(fields.substr(1));
  }
  line = EscapeJsonControls(line);
  line.push_back('\n');
  sink_(line);
}

std::string LogTimeNow() {
  const auto now = std::chrono::system_clock::now();
  const std::time_t seconds = std::chrono::system_clock::to_time_t(now);
  const int64_t micros =
      std::chrono::duration_cast<std::chrono::microseconds>(now.time_since_epoch()).count() %
      1000000;
  std::tm parts;
  gmtime_r(&seconds, &parts);
  char text[40];
  const size_t length = std::strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%S", &parts);
  return absl::StrFormat("%s.%06dZ", std::string(text, length), micros);
}

std::string Hex(uint64_t id) { return absl::StrFormat("%x", id); }

}  // namespace keelson
