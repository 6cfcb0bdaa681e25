#include "kvctl/compose/records.h"

#include <cmath>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "kvctl/output/table.h"

namespace keelson::kvctl {
namespace {

// A text, followed by what stands between one pair of double braces.
struct TemplatePart {
  std::string text = {};
  std::string function = {};
  std::optional<std::string> field = {};  // empty for the whole record; absent at the end
  std::optional<std::string> label = {};
};
using Template = std::vector<TemplatePart>;

absl::Status UnknownAction(absl::string_view action) {
  return absl::InvalidArgumentError(absl::StrCat(
      "--format: {{", action,
      "}} is not supported; use {{.Field}}, {{json .}} or {{.Label \"NAME\"}}, or pass the output "
      "of --format json to jq"));
}

absl::Status ReadAction(absl::string_view action, TemplatePart* part) {
  std::vector<std::string> words = absl::StrSplit(action, ' ', absl::SkipEmpty());
  if (words.size() > 1 && (words[0] == "json" || words[0] == "upper" || words[0] == "lower")) {
    part->function = words[0];
    words.erase(words.begin());
  }
  if (words.empty() || !words[0].starts_with(".")) return UnknownAction(action);
  part->field = words[0].substr(1);
  if (words.size() == 2 && words[0] == ".Label" && words[1].size() > 1 && words[1][0] == '"') {
    part->label = words[1].substr(1, words[1].size() - 2);
    return absl::OkStatus();
  }
  const bool is_known = words.size() == 1 && (!part->field->empty() || part->function == "json");
  return is_known ? absl::OkStatus() : UnknownAction(action);
}

absl::StatusOr<Template> ReadTemplate(const std::string& text) {
  Template parts;
  for (size_t at = 0;;) {
    const size_t open = text.find("{{", at);
    parts.push_back({.text = text.substr(at, open == std::string::npos ? open : open - at)});
    if (open == std::string::npos) return parts;
    const size_t close = text.find("}}", open);
    if (close == std::string::npos) return absl::InvalidArgumentError("--format: }} is missing");
    KEELSON_TRY(ReadAction(text.substr(open + 2, close - open - 2), &parts.back()));
    at = close + 2;
  }
}

absl::StatusOr<std::string> ValueOfPart(const TemplatePart& part, const Record& record) {
  JsonValue value = record.fields;
  if (part.label) {
    const auto found = record.labels.find(*part.label);
    value = JsonValue::Text(found != record.labels.end() ? found->second : "");
  } else if (const JsonValue* const field = record.fields.Find(*part.field)) {
    value = *field;
  } else if (!part.field->empty()) {
    const auto name = [](std::string* out, const auto& member) { out->append(member.first); };
    return absl::InvalidArgumentError(
        absl::StrCat("--format: there is no field ", *part.field, "; the fields are ",
                     absl::StrJoin(record.fields.members, ", ", name)));
  }
  if (part.function == "json" || !value.is_text()) return ToJson(value);
  if (part.function == "upper") return absl::AsciiStrToUpper(value.text);
  return part.function == "lower" ? absl::AsciiStrToLower(value.text) : value.text;
}

// Returns the columns of the record, or those of the header if `record` is null.
absl::StatusOr<std::vector<std::string>> Render(const Template& parts, const Record* record,
                                                const RecordLayout& layout) {
  std::vector<std::string> cells(1);
  for (const TemplatePart& part : parts) {
    for (const char c : part.text) {
      if (c == '\t') cells.emplace_back();
      if (c != '\t') cells.back() += c;
    }
    if (!part.field) continue;
    if (record == nullptr) {
      const auto header = layout.headers.find(*part.field);
      cells.back() += header != layout.headers.end()
                          ? header->second
                          : absl::AsciiStrToUpper(part.label.value_or(*part.field));
      continue;
    }
    KEELSON_TRY_VALUE(value, ValueOfPart(part, *record));
    cells.back() += value;
  }
  return cells;
}

std::string SizeInUnits(int64_t bytes, double base, int digits, const char* infix) {
  constexpr char kPrefixes[] = "kMGTP";
  auto size = static_cast<double>(bytes);
  size_t steps = 0;
  for (; size >= base && steps + 1 < sizeof(kPrefixes); ++steps) size /= base;
  std::string unit = steps == 0 ? "" : absl::StrCat(std::string(1, kPrefixes[steps - 1]), infix);
  if (unit == "ki") unit = "Ki";
  return absl::StrFormat("%.*g%sB", digits, size, unit);
}

}  // namespace

absl::Status PrintRecords(const std::vector<Record>& records, const RecordLayout& layout,
                          const std::string& format, std::ostream& out) {
  std::string text = format == "json" ? "{{json .}}" : format;
  if (text.empty() || text == "table") text = "table " + layout.table;
  const bool is_table = text.starts_with("table");
  if (is_table) text = std::string(absl::StripAsciiWhitespace(text.substr(sizeof("table") - 1)));
  KEELSON_TRY_VALUE(parts, ReadTemplate(absl::StrReplaceAll(text, {{"\\t", "\t"}, {"\\n", "\n"}})));
  Table table(*Render(parts, nullptr, layout));
  std::string lines;
  for (const Record& record : records) {
    KEELSON_TRY_VALUE(cells, Render(parts, &record, layout));
    absl::StrAppend(&lines, absl::StrJoin(cells, "\t"), "\n");
    table.Row(std::move(cells));
  }
  if (is_table) table.Print(/*colour=*/false, out);
  if (!is_table) out << lines;
  return absl::OkStatus();
}

std::string DecimalSize(int64_t bytes) { return SizeInUnits(bytes, 1000, 3, ""); }
std::string BinarySize(int64_t bytes) { return SizeInUnits(bytes, 1024, 4, "i"); }

std::string RoughDuration(absl::Duration duration) {
  const int64_t seconds = absl::ToInt64Seconds(duration);
  const int64_t hours = std::llround(absl::ToDoubleHours(duration));
  const int64_t days = hours / 24;
  if (seconds < 1) return "Less than a second";
  if (seconds < 60) return absl::StrCat(seconds, seconds == 1 ? " second" : " seconds");
  if (seconds < 120) return "About a minute";
  if (seconds < 3600) return absl::StrCat(seconds / 60, " minutes");
  if (hours < 48) return hours == 1 ? "About an hour" : absl::StrCat(hours, " hours");
  if (days < 14) return absl::StrCat(days, " days");
  if (days < 60) return absl::StrCat(days / 7, " weeks");
  return days < 730 ? absl::StrCat(days / 30, " months") : absl::StrCat(days / 365, " years");
}

absl::StatusOr<absl::Time> ParseMoment(const std::string& text, absl::Time now) {
  double seconds = 0;
  if (absl::SimpleAtod(text, &seconds) && std::isfinite(seconds)) {
    return absl::UnixEpoch() + absl::Seconds(seconds);
  }
  absl::Duration ago;
  if (absl::ParseDuration(text, &ago)) return now - ago;
  absl::Time time;
  for (const char* date : {"%Y-%m-%dT%H:%M:%E*S", "%Y-%m-%dT%H:%M", "%Y-%m-%d"}) {
    for (const char* zone : {"%Ez", ""}) {
      if (absl::ParseTime(absl::StrCat(date, zone), text, absl::LocalTimeZone(), &time, nullptr)) {
        return time;
      }
    }
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "\"", text, "\" is neither a duration such as 10m nor a time such as 2030-01-02T13:23:37Z"));
}

}  // namespace keelson::kvctl
