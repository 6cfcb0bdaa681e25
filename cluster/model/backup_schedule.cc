#include "cluster/model/backup_schedule.h"

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "base/view.h"
#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

struct RetentionPeriod {
  std::string_view name;
  int64_t Retention::*count;
  const char* format;  // Gives the same text for all times of one period.
};
constexpr RetentionPeriod kRetentionPeriods[] = {
    {"last", &Retention::last, "%F %H:%M:%E3S"}, {"hourly", &Retention::hourly, "%F %H"},
    {"daily", &Retention::daily, "%F"},          {"weekly", &Retention::weekly, "%G %V"},
    {"monthly", &Retention::monthly, "%Y %m"},   {"yearly", &Retention::yearly, "%Y"}};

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

std::optional<Millis> ReadBackupInterval(absl::string_view text) {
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

}  // namespace

std::optional<BackupSchedule> BackupSchedule::Parse(std::string_view text) {
  constexpr std::pair<std::string_view, std::string_view> kWords[] = {{"hourly", "0 * * * *"},
                                                                      {"daily", "0 3 * * *"},
                                                                      {"weekly", "0 3 * * 0"},
                                                                      {"monthly", "0 3 1 * *"}};
  BackupSchedule schedule;
  if (text == schedule.text_) return schedule;
  schedule.text_ = text;
  schedule.interval_ = ReadBackupInterval(ToAbsl(text));
  for (const auto& [word, line] : kWords) {
    if (text == word) text = line;
  }
  if (schedule.interval_ || (schedule.ReadCron(text) && schedule.NextAfter(0))) return schedule;
  return std::nullopt;
}

BackupSchedule BackupSchedule::Daily() { return *Parse("daily"); }

bool BackupSchedule::ReadCron(std::string_view line) {
  constexpr std::pair<int, int> kRanges[] = {{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 7}};
  const std::vector<absl::string_view> fields =
      absl::StrSplit(ToAbsl(line), ' ', absl::SkipEmpty());
  if (fields.size() != cron_.size()) return false;
  for (size_t i = 0; i < cron_.size(); ++i) {
    const auto bits = ReadCronField(fields[i], kRanges[i].first, kRanges[i].second);
    if (!bits) return false;
    cron_[i] = *bits;
  }
  either_day_ = fields[2][0] != '*' && fields[4][0] != '*';
  return true;
}

bool BackupSchedule::HasDay(absl::CivilDay day) const {
  const int weekday = static_cast<int>(absl::GetWeekday(day)) + 1;  // Sunday is 7, and also 0.
  const bool by_weekday = HasCronBit(cron_[4], weekday) || HasCronBit(cron_[4], weekday % 7);
  const bool by_date = HasCronBit(cron_[2], day.day());
  return HasCronBit(cron_[3], day.month()) &&
         (either_day_ ? by_date || by_weekday : by_date && by_weekday);
}

std::optional<Millis> BackupSchedule::NextAfter(Millis time) const {
  if (interval_) return (time / *interval_ + 1) * *interval_;
  if (cron_[0] == 0) return std::nullopt;
  constexpr int kMaxYearsToLeapDay = 8;
  absl::CivilMinute at = absl::ToCivilMinute(absl::FromUnixMillis(time), absl::UTCTimeZone()) + 1;
  const auto last_year = at.year() + kMaxYearsToLeapDay;
  while (at.year() <= last_year) {
    if (!HasDay(absl::CivilDay(at))) {
      at = absl::CivilDay(at) + 1;
    } else if (!HasCronBit(cron_[1], at.hour())) {
      at = absl::CivilHour(at) + 1;
    } else if (!HasCronBit(cron_[0], at.minute())) {
      ++at;
    } else {
      return absl::ToUnixMillis(absl::FromCivil(at, absl::UTCTimeZone()));
    }
  }
  return std::nullopt;
}

void Describe(Fields<Retention>& field) {
  for (const RetentionPeriod& period : kRetentionPeriods) field(period.name, period.count);
}

bool SetRetention(std::string_view period, std::string_view count, Retention* keep) {
  uint32_t number = 0;
  for (const RetentionPeriod& known : kRetentionPeriods) {
    if (known.name != period || !absl::SimpleAtoi(ToAbsl(count), &number)) continue;
    keep->*known.count = number;
    return true;
  }
  return false;
}

std::set<Millis> Retained(const std::set<Millis>& times, const Retention& keep) {
  if (times.empty()) return {};
  std::set<Millis> kept = {*times.rbegin()};
  for (const RetentionPeriod& period : kRetentionPeriods) {
    std::set<std::string> seen;
    for (auto at = times.rbegin(); at != times.rend() && std::ssize(seen) < keep.*period.count;
         ++at) {
      const absl::Time time = absl::FromUnixMillis(*at);
      if (seen.insert(absl::FormatTime(period.format, time, absl::UTCTimeZone())).second)
        kept.insert(*at);
    }
  }
  return kept;
}

}  // namespace keelson::model
