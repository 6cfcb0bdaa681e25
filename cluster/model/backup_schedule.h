// When backups are made, and which of them are kept. All times are UTC.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "cluster/model/cron.h"
#include "cluster/model/ids.h"
#include "cluster/model/origin.h"

namespace keelson::model {

class BackupSchedule {
 public:
  static constexpr char kForms[] =
      "hourly, daily, weekly, monthly, manual, an interval of at least 10s such as 6h, or five "
      "cron fields such as \"30 2 * * *\"";

  // Accepts kForms. Refuses a cron line that names no existing day.
  static std::optional<BackupSchedule> Parse(std::string_view text);
  static BackupSchedule Daily();
  std::string ToString() const { return text_; }

  // Returns nothing for "manual". Intervals count from 1970, so that they do not drift.
  std::optional<Millis> NextAfter(Millis time) const;
  friend bool operator==(const BackupSchedule&, const BackupSchedule&) = default;

 private:
  std::string text_ = "manual";
  std::optional<Cron> cron_;
};

// As restic's --keep-last, --keep-hourly and so on. Only periods that have a backup count.
struct Retention {
  int64_t last = 0;
  int64_t hourly = 0;
  int64_t daily = 0;
  int64_t weekly = 0;
  int64_t monthly = 0;
  int64_t yearly = 0;
  friend bool operator==(const Retention&, const Retention&) = default;
};
void Describe(Fields<Retention>& field);
inline constexpr Retention kDefaultRetention = {.last = 3, .daily = 7, .weekly = 4, .monthly = 6};

// Sets the count that is called `period`. False if there is none, or if `count` is no such number.
bool SetRetention(std::string_view period, std::string_view count, Retention* keep);

// Returns those of `times` that are kept. The newest always is.
std::set<Millis> Retained(const std::set<Millis>& times, const Retention& keep);

}  // namespace keelson::model
