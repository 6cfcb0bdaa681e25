#include "kvctl/apps/display.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace keelson::kvctl {

std::string AgeOf(model::Millis since) {
  if (since == 0) return "";
  constexpr struct {
    int64_t seconds;
    const char* name;
  } kUnits[] = {{int64_t{24} * 3600, "day"}, {3600, "h"}, {60, "min"}};
  const int64_t seconds = std::max<int64_t>((absl::ToUnixMillis(absl::Now()) - since) / 1000, 0);
  for (const auto& unit : kUnits) {
    const int64_t count = seconds / unit.seconds;
    if (count == 0) continue;
    return absl::StrCat(count, " ", unit.name, unit.seconds > 3600 && count != 1 ? "s" : "");
  }
  return absl::StrCat(seconds, " s");
}

std::string WithAge(const std::string& text, model::Millis since) {
  return since == 0 ? text : absl::StrCat(text, " (for ", AgeOf(since), ")");
}

std::string TaskName(const model::SlotId& slot, const std::string& host) {
  return slot.is_global() ? absl::StrCat(slot.service.name, " on ", host)
                          : absl::StrCat(slot.service.name, " ", slot.number);
}

const char* ReadinessName(model::Phase phase, bool ready) {
  return ready ? "ready" : model::PhaseName(phase);
}

}  // namespace keelson::kvctl
