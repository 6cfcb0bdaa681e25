#include "base/point_in_time.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/view.h"

namespace keelson {
namespace {

absl::Status BadTime(std::string_view text, std::string_view problem) {
  return absl::InvalidArgumentError(
      absl::StrCat("\"", absl::CHexEscape(ToAbsl(text)), "\" ", ToAbsl(problem)));
}

// Removes the characters of `set` from the front of `text`, and returns them.
absl::string_view TakeSpan(absl::string_view* text, absl::string_view set) {
  const absl::string_view span = text->substr(0, text->find_first_not_of(set));
  text->remove_prefix(span.size());
  return span;
}

std::optional<absl::Duration> TimeUnit(absl::string_view name) {
  if (name == "ms") return absl::Milliseconds(1);
  if (name.size() > 3) absl::ConsumeSuffix(&name, "s");
  if (name == "s" || name == "sec" || name == "second") return absl::Seconds(1);
  if (name == "m" || name == "min" || name == "minute") return absl::Minutes(1);
  if (name == "h" || name == "hour") return absl::Hours(1);
  if (name == "d" || name == "day") return absl::Hours(24);
  if (name == "w" || name == "week") return absl::Hours(7 * 24);
  return std::nullopt;
}

// Parses a sum of amounts with units, such as "1h30m" or "2 days".
std::optional<absl::Duration> ParseAge(absl::string_view text) {
  absl::Duration age;
  do {
    double amount = 0;
    if (!absl::SimpleAtod(TakeSpan(&text, "0123456789."), &amount)) return std::nullopt;
    TakeSpan(&text, " ");
    const auto unit = TimeUnit(TakeSpan(&text, "abcdefghijklmnopqrstuvwxyz"));
    if (!unit) return std::nullopt;
    age += *unit * amount;
    TakeSpan(&text, " ");
  } while (!text.empty());
  return age;
}

// Parses a date and a time of day, followed by `suffix`. Without an offset they are read as UTC.
std::optional<absl::Time> ParseDateAndTime(const std::string& text, const char* suffix) {
  // Abseil would also accept "infinite-past", and years of any length.
  if (text.size() < 10 || text[4] != '-' || !absl::ascii_isdigit(text[0])) return std::nullopt;
  for (const char* format : {"%Y-%m-%d%ET%H:%M:%E*S", "%Y-%m-%d %H:%M:%E*S", "%Y-%m-%d%ET%H:%M",
                             "%Y-%m-%d %H:%M", "%Y-%m-%d"}) {
    absl::Time time;
    if (absl::ParseTime(absl::StrCat(format, suffix), text, &time, nullptr)) return time;
  }
  return std::nullopt;
}

// `as_utc` is what the user typed, read as UTC.
absl::StatusOr<absl::Time> InZone(std::string_view text, absl::Time as_utc, absl::TimeZone zone) {
  const absl::TimeZone::CivilInfo typed = absl::UTCTimeZone().At(as_utc);
  const absl::TimeZone::TimeInfo found = zone.At(typed.cs);
  if (found.kind == absl::TimeZone::TimeInfo::UNIQUE) return found.pre + typed.subsecond;
  const bool skipped = found.kind == absl::TimeZone::TimeInfo::SKIPPED;
  return BadTime(text, absl::StrCat(skipped ? "does not exist" : "occurs twice",
                                    " in the local time zone, because the clocks were changed: ",
                                    "give a time with an offset, such as ",
                                    FormatPointInTime(found.pre, zone)));
}

absl::StatusOr<absl::Time> ParseAnyForm(std::string_view text, absl::Time now,
                                        absl::TimeZone zone) {
  absl::string_view rest = absl::StripAsciiWhitespace(ToAbsl(text));
  if (rest == "now") return now;
  int64_t seconds = 0;
  if (absl::ConsumeSuffix(&rest, " ago")) {
    if (const auto age = ParseAge(rest)) return now - *age;
  } else if (absl::ConsumePrefix(&rest, "@")) {
    if (absl::SimpleAtoi(rest, &seconds)) return absl::FromUnixSeconds(seconds);
  } else if (rest.find('\0') == absl::string_view::npos) {
    const bool has_date = rest.substr(0, 3).find(':') == absl::string_view::npos;
    const std::string dated =
        absl::StrCat(has_date ? "" : absl::FormatTime("%Y-%m-%d ", now, zone), rest);
    if (const auto local = ParseDateAndTime(dated, "")) return InZone(text, *local, zone);
    for (const char* suffix : {" %Ez", " UTC"}) {
      if (const auto time = ParseDateAndTime(dated, suffix)) return *time;
    }
  }
  return BadTime(text,
                 "is not a time: write it as \"10m ago\", \"13:23\", \"2030-01-02 13:23:37\" or "
                 "\"2030-01-02T13:23:37Z\"");
}

}  // namespace

absl::StatusOr<absl::Time> ParsePointInTime(std::string_view text, absl::Time now,
                                            absl::TimeZone zone) {
  absl::StatusOr<absl::Time> time = ParseAnyForm(text, now, zone);
  const absl::Time end = absl::FromCivil(absl::CivilYear(10000), absl::UTCTimeZone());
  if (!time.ok() || (*time >= absl::UnixEpoch() && *time < end)) return time;
  return BadTime(text, "is not between the years 1970 and 9999");
}

absl::StatusOr<NumberOrTime> ParseNumberOrTime(std::string_view text, absl::Time now,
                                               absl::TimeZone zone) {
  if (!text.empty() && std::all_of(text.begin(), text.end(), absl::ascii_isdigit)) {
    int64_t number = 0;
    if (absl::SimpleAtoi(ToAbsl(text), &number) && number > 0) return NumberOrTime(number);
    return BadTime(text, "is not a number from 1 to 9223372036854775807");
  }
  const absl::StatusOr<absl::Time> time = ParsePointInTime(text, now, zone);
  if (!time.ok()) return time.status();
  return NumberOrTime(*time);
}

std::string FormatPointInTime(absl::Time time, absl::TimeZone zone) {
  const bool is_utc = zone.At(time).offset == 0;
  return absl::FormatTime(is_utc ? "%Y-%m-%dT%H:%M:%E3SZ" : "%Y-%m-%dT%H:%M:%E3S%Ez", time, zone);
}

}  // namespace keelson
