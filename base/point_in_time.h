// Points in time as users type them on a command line, and as programs print them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace keelson {

// Parses one of these forms:
//
//   2030-01-02T13:23:37.250Z    RFC 3339; also with an offset such as +01:00, or with " UTC"
//   2030-01-02 13:23[:37]       local time in `zone`; a date alone means its first moment
//   13:23[:37]                  the same, on the day of `now`
//   10m ago, 1h30m ago, 2 days ago, now
//   @1893590617                 seconds since 1970
//
// Returns InvalidArgument for other text, for years outside 1970 to 9999, and for a local time that
// a change of the clocks skips or repeats.
absl::StatusOr<absl::Time> ParsePointInTime(std::string_view text, absl::Time now,
                                            absl::TimeZone zone);

// Parses a positive whole number as a number, and any other text as ParsePointInTime does.
using NumberOrTime = std::variant<int64_t, absl::Time>;
absl::StatusOr<NumberOrTime> ParseNumberOrTime(std::string_view text, absl::Time now,
                                               absl::TimeZone zone);

// Returns RFC 3339 with milliseconds, such as 2030-01-02T14:23:37.250+01:00. An offset of zero is
// written as Z. ParsePointInTime reads the result.
std::string FormatPointInTime(absl::Time time, absl::TimeZone zone = absl::UTCTimeZone());

}  // namespace keelson
