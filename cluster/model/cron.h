// A line of cron, and the moments that it names in a time zone.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/time/civil_time.h"
#include "absl/time/time.h"
#include "cluster/model/ids.h"

namespace keelson::model {

class Cron {
 public:
  static constexpr char kForms[] =
      "five cron fields such as \"0 3 * * *\", @hourly, @daily, @weekly, @monthly, @yearly, or "
      "@every with an interval of at least 10s";

  // Accepts kForms. Refuses a line that names no existing day.
  static std::optional<Cron> Parse(std::string_view text);

  // Intervals count from 1970, so that they do not drift. If the zone's clocks change, a line for
  // all hours keeps its rhythm. Any other line is due at the end of a skipped hour, and only in the
  // first pass of a repeated one.
  std::optional<Millis> NextAfter(Millis time, const absl::TimeZone& zone) const;
  friend bool operator==(const Cron&, const Cron&) = default;

 private:
  bool HasDay(absl::CivilDay day) const;
  std::optional<absl::CivilMinute> FirstFrom(absl::CivilMinute at) const;

  std::optional<Millis> interval_;
  std::array<uint64_t, 5> fields_ = {};  // A bit for each minute, hour, day, month and weekday.
  bool either_day_ = false;              // As in cron, if the line restricts both day and weekday.
};

}  // namespace keelson::model
