#include "kvctl/members/doctor_repairs.h"

#include <string>

#include "absl/strings/str_cat.h"

namespace keelson::kvctl {

std::vector<Finding> DiagnoseRepairs(const std::vector<MemberFacts>& members) {
  constexpr char kCheckDisk[] = "check its disk and memory; its log names the damaged file";
  std::vector<Finding> findings;
  for (const MemberFacts& one : members) {
    if (!one.metrics) continue;
    const auto count = [&one](const char* name) {
      return static_cast<int64_t>(one.metrics->Sum(name).value_or(0));
    };
    const auto add = [&](Finding::Level level, const std::string& evidence,
                         const std::string& advice) {
      findings.push_back({level, "repair", one.name(), evidence, advice});
    };
    const int64_t repairs = count("keelson_store_recent_repairs");
    if (count("keelson_store_repairs_exhausted") > 0) {
      add(Finding::Level::kFailure,
          absl::StrCat("its store is damaged again after ", repairs, " repairs, so it stays out"),
          absl::StrCat("check its disk and memory, then run `kvctl member replace ", one.name(),
                       "`"));
    } else if (count("keelson_store_damaged") + count("keelson_log_damaged") > 0) {
      add(Finding::Level::kFailure, "its data is damaged, and not repaired yet",
          "the repair needs a healthy member; if it does not end, the member's log says why");
    } else if (repairs > 0) {
      add(Finding::Level::kWarning, absl::StrCat("recent repairs of its store: ", repairs),
          kCheckDisk);
    }
    if (count("keelson_log_damages_found_total") > 0) {
      add(Finding::Level::kWarning, "it has found damage in its log since it started", kCheckDisk);
    }
  }
  return findings;
}

}  // namespace keelson::kvctl
