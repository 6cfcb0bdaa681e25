// The problems of the store, of its records, and of the cluster as a whole.
#include "absl/strings/str_cat.h"
#include "cluster/model/event_records.h"
#include "cluster/model/ingress_records.h"
#include "cluster/status/sources.h"

namespace keelson::status {
namespace {

void AddMemberProblems(const model::ClusterView& view, const Observations& observed,
                       Problems& out) {
  if (observed.no_quorum) {
    out.push_back(
        {.kind = Kind::kNoQuorum,
         .subject = "the store",
         .cause = *observed.no_quorum,
         .advice =
             "Start members until there is a majority. `kvctl doctor` names the missing ones."});
  }
  if (observed.store_full) {
    out.push_back({.kind = Kind::kStoreFull,
                   .subject = "the store",
                   .cause = *observed.store_full,
                   .advice = "Free space on the members' disks. If the quota is reached, delete "
                             "keys and run `kvctl compact REVISION`."});
  }
  if (!observed.members) return;
  for (const Problem& problem : MemberProblemsOf(*observed.members, observed.observer))
    out.push_back(problem);
  for (const MemberHealth& member : *observed.members) {
    if (!member.error) continue;
    out.push_back({.kind = Kind::kMemberDown,
                   .host = member.name,
                   .subject = "member " + member.name,
                   .cause = absl::StrCat(member.name, ": ", *member.error),
                   .advice = "Start the member, or replace it. `kvctl doctor` has the details.",
                   .since = member.since,
                   .why = *member.error});
    // A drained host may reboot, but the store needs its member back.
    const auto host = view.hosts().find(member.name);
    if (host != view.hosts().end() && host->second.drained())
      out.back().alert_after = kSlowWorkAlertAfter;
  }
}

// The deletion of most records would remove containers, or lose track of data.
std::string RepairOfRecord(const std::string& key, int64_t revision) {
  if (key.starts_with(model::Canary::kKeys) || key.starts_with(model::WebhookStatus::kKeys))
    return "Otherwise, run `kvctl del " + ShellWord(key) + "`.";
  return absl::StrCat("Otherwise, correct it with `kvctl put`, and do not delete it. `kvctl get ",
                      ShellWord(key), " --rev ", revision - 1, "` shows its former value.");
}

void AddUnreadable(const model::ClusterView& view, const Observations& observed, Problems& out) {
  for (const std::string& error : observed.failed_reads) {
    out.push_back(
        {.kind = Kind::kUnreadable,
         .subject = "the cluster",
         .cause = "the state of the cluster is unknown, because a read has failed: " + error,
         .advice = "Check the members of the store, and try again.",
         .severity = Severity::kFailure});
  }
  for (const auto& [key, error] : view.unreadable()) {
    out.push_back({.kind = Kind::kUnreadable,
                   .subject = "a record",
                   .cause = std::string(error.message()),
                   .advice = "If a newer version wrote the record, upgrade kvctl and the agents. " +
                             RepairOfRecord(key, view.RevisionOf(key))});
  }
}

}  // namespace

void AddStoreProblems(const model::ClusterView& view, const Observations& observed, Problems& out) {
  AddMemberProblems(view, observed, out);
  AddUnreadable(view, observed, out);
  if (!view.scheduler() && !(view.hosts().empty() && view.apps().empty())) {
    out.push_back({.kind = Kind::kNoScheduler,
                   .subject = "the cluster",
                   .cause = "no agent is the scheduler, so no container is placed or replaced",
                   .advice = "Start kvagent on a manager."});
  }
  for (const auto& [key, webhook] : view.records().Of<model::WebhookStatus>()) {
    if (!webhook.error) continue;
    out.push_back({.kind = Kind::kWebhookFailing,
                   .subject = "webhook " + key.name,
                   .cause = absl::StrCat("the webhook ", key.name, " fails: ", *webhook.error),
                   .advice = "Repair the receiver, and run `kvctl webhook test " + key.name + "`.",
                   .why = *webhook.error});
  }
}

}  // namespace keelson::status
