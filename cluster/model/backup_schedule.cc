#include "cluster/model/backup_schedule.h"

#include <utility>

#include "absl/strings/numbers.h"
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

}  // namespace

std::optional<BackupSchedule> BackupSchedule::Parse(std::string_view text) {
  constexpr std::pair<std::string_view, std::string_view> kWords[] = {{"hourly", "0 * * * *"},
                                                                      {"daily", "0 3 * * *"},
                                                                      {"weekly", "0 3 * * 0"},
                                                                      {"monthly", "0 3 1 * *"}};
  BackupSchedule schedule;
  if (text == schedule.text_) return schedule;
  schedule.text_ = text;
  for (const auto& [word, line] : kWords) {
    if (text == word) text = line;
  }
  schedule.cron_ = Cron::Parse(text);
  if (!schedule.cron_) schedule.cron_ = Cron::Parse("@every " + schedule.text_);
  return schedule.cron_ ? std::optional(schedule) : std::nullopt;
}

BackupSchedule BackupSchedule::Daily() { return *Parse("daily"); }

std::optional<Millis> BackupSchedule::NextAfter(Millis time) const {
  return cron_ ? cron_->NextAfter(time, absl::UTCTimeZone()) : std::nullopt;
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
