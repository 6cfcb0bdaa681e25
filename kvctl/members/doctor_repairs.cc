#include "kvctl/members/doctor_repairs.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "kvctl/follow/fence_id.h"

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
          "a repair needs a healthy member and free disk space; if no member is healthy, restore a "
          "backup");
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

std::string AdviceOnAlarm(const client::Alarm& alarm, const std::vector<MemberFacts>& members) {
  if (alarm.type == client::AlarmType::kNoSpace) {
    return "free space on its disk, or delete keys and run `kvctl compact REVISION` if the quota "
           "is "
           "reached; the alarm then ends by itself, and on etcd after "
           "`kvctl defrag` and `kvctl alarm disarm`";
  }
  if (alarm.member_id == 0) {
    return "the members' data differ and no majority agrees: keep the member that is right "
           "(`kvctl endpoint hashkv`), replace the others, then `kvctl alarm disarm`";
  }
  const auto is_named = [&alarm](const MemberFacts& one) {
    return one.member.id == alarm.member_id || one.member.id == 0;
  };
  if (std::none_of(members.begin(), members.end(), is_named)) {
    if (follow::IsFenceId(alarm.member_id)) {
      return "`kvctl follow switch` has fenced this cluster. Do not disarm the alarm; `kvctl "
             "follow switch --abort` on the target's endpoints does that if it is safe";
    }
    return "no member has this id: run `kvctl alarm disarm`";
  }
  return "its data is damaged or differs. It tries to repair itself; if the alarm stays, its log "
         "says whether to replace it or to restore a backup";
}

}  // namespace keelson::kvctl
