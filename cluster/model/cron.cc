#include "cluster/model/cron.h"

#include <algorithm>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/view.h"

namespace keelson::model {
namespace {

bool HasCronBit(uint64_t bits, int number) { return (bits >> number & 1) != 0; }

// Reads a list of "*", "N" and "N-M". Ranges may end with "/STEP".
std::optional<uint64_t> ReadCronField(absl::string_view field, int min, int max) {
  uint64_t bits = 0;
  for (const absl::string_view item : absl::StrSplit(field, ',')) {
    const std::vector<absl::string_view> parts = absl::StrSplit(item, absl::MaxSplits('/', 1));
    const std::vector<absl::string_view> ends = absl::StrSplit(parts[0], absl::MaxSplits('-', 1));
    int first = min;
    int last = max;
    int step = 1;
    if (parts[0] != "*" &&
        !(absl::SimpleAtoi(ends.front(), &first) && absl::SimpleAtoi(ends.back(), &last)))
      return std::nullopt;
    if (parts.size() == 2 && (first == last || !absl::SimpleAtoi(parts[1], &step)))
      return std::nullopt;
    if (first < min || last > max || first > last || step < 1 || step > max) return std::nullopt;
    for (int number = first; number <= last; number += step) bits |= uint64_t{1} << number;
  }
  return bits;
}

std::optional<Millis> ReadCronInterval(absl::string_view text) {
  absl::Duration interval;
  if (int days = 0;
      absl::EndsWith(text, "d") && absl::SimpleAtoi(absl::StripSuffix(text, "d"), &days)) {
    interval = absl::Hours(24) * days;
  } else if (!absl::ParseDuration(text, &interval)) {
    return std::nullopt;
  }
  if (interval < absl::Seconds(10) || interval > absl::Hours(24) * 366) return std::nullopt;
  return absl::ToInt64Milliseconds(interval);
}

std::vector<std::string> CronFieldsOf(std::string_view text) {
  const std::string line =
      absl::StrReplaceAll(absl::AsciiStrToLower(ToAbsl(text)), {{"@hourly", "0 * * * * "},
                                                                {"@daily", "0 0 * * * "},
                                                                {"@midnight", "0 0 * * * "},
                                                                {"@weekly", "0 0 * * 0 "},
                                                                {"@monthly", "0 0 1 * * "},
                                                                {"@yearly", "0 0 1 1 * "},
                                                                {"@annually", "0 0 1 1 * "}});
  std::vector<std::string> fields =
      absl::StrSplit(line, absl::ByAnyChar(" \t\n"), absl::SkipEmpty());
  if (fields.size() != 5) return fields;
  // The spaces keep a name apart from a digit beside it.
  const auto number = [](const char* names, int first, std::string* field) {
    for (const absl::string_view name : absl::StrSplit(names, ' ')) {
      absl::StrReplaceAll({{name, " " + std::to_string(first++) + " "}}, field);
    }
  };
  number("jan feb mar apr may jun jul aug sep oct nov dec", 1, &fields[3]);
  absl::StrReplaceAll({{"-sun", "-7"}}, &fields[4]);
  number("sun mon tue wed thu fri sat", 0, &fields[4]);
  return fields;
}

}  // namespace

std::optional<Cron> Cron::Parse(std::string_view text) {
  constexpr std::pair<int, int> kRanges[] = {{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 7}};
  const std::vector<std::string> fields = CronFieldsOf(text);
  Cron cron;
  if (fields.size() == 2 && fields[0] == "@every") cron.interval_ = ReadCronInterval(fields[1]);
  if (cron.interval_) return cron;
  if (fields.size() != cron.fields_.size()) return std::nullopt;
  for (size_t i = 0; i < fields.size(); ++i) {
    const auto bits = ReadCronField(fields[i], kRanges[i].first, kRanges[i].second);
    if (!bits) return std::nullopt;
    cron.fields_[i] = *bits;
  }
  cron.either_day_ = fields[2][0] != '*' && fields[4][0] != '*';
  return cron.FirstFrom(absl::CivilMinute()) ? std::optional(cron) : std::nullopt;
}

bool Cron::HasDay(absl::CivilDay day) const {
  const int weekday = static_cast<int>(absl::GetWeekday(day)) + 1;  // Sunday is 7, and also 0.
  const bool by_weekday = HasCronBit(fields_[4], weekday) || HasCronBit(fields_[4], weekday % 7);
  const bool by_date = HasCronBit(fields_[2], day.day());
  return HasCronBit(fields_[3], day.month()) &&
         (either_day_ ? by_date || by_weekday : by_date && by_weekday);
}

std::optional<absl::CivilMinute> Cron::FirstFrom(absl::CivilMinute at) const {
  constexpr int kMaxYears = 40;  // A leap day on a given weekday can take that long.
  for (const auto last_year = at.year() + kMaxYears; at.year() <= last_year;) {
    if (!HasDay(absl::CivilDay(at))) {
      at = absl::CivilDay(at) + 1;
    } else if (!HasCronBit(fields_[1], at.hour())) {
      at = absl::CivilHour(at) + 1;
    } else if (!HasCronBit(fields_[0], at.minute())) {
      ++at;
    } else {
      return at;
    }
  }
  return std::nullopt;
}

std::optional<Millis> Cron::NextAfter(Millis time, const absl::TimeZone& zone) const {
  if (interval_) return (time / *interval_ + 1) * *interval_;
  constexpr int kMaxShiftMinutes = 120;
  const bool all_hours = fields_[1] == (1U << 24) - 1;
  const absl::Time after = absl::FromUnixMillis(time);
  absl::Time next = absl::InfiniteFuture();
  // An earlier minute of the clock comes again if the clock is about to be set back.
  for (auto at = FirstFrom(absl::ToCivilMinute(after, zone) - kMaxShiftMinutes); at;
       at = FirstFrom(*at + 1)) {
    const absl::TimeZone::TimeInfo info = zone.At(*at);
    const bool skipped = info.kind == absl::TimeZone::TimeInfo::SKIPPED;
    if (skipped && all_hours) continue;
    const absl::Time first = skipped ? info.trans : info.pre;
    if (first > after) return absl::ToUnixMillis(std::min(first, next));
    if (all_hours && info.post > after) next = std::min(next, info.post);
  }
  return std::nullopt;
}

}  // namespace keelson::model
