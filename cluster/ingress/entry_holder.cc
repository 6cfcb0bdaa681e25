#include "cluster/ingress/entry_holder.h"

#include "cluster/model/codec.h"

namespace keelson::ingress {

void EntryHolder::Start() {
  host_.SetFeature(model::kDnsFeature, absl::OkStatus());
  scope_.Spawn(Run());
}

HeldAddresses::Desired EntryHolder::DesiredNow() const {
  const agent::Heartbeat& heartbeat = host_.heartbeat();
  HeldAddresses::Desired desired{.has_lease = heartbeat.has_lease() &&
                                              loop_.Now() - heartbeat.last_renewal() <
                                                  absl::Seconds(agent::Heartbeat::kTtlSeconds)};
  if (!host_.cache().is_complete() || host_.is_settling()) return desired;
  const model::ClusterView& view = host_.cache().view();
  auto& entries = desired.entries.emplace();
  for (const auto& [key, entry] : view.records().Of<model::EntryAddress>()) {
    if (entry.method == model::EntryAddress::Method::kDns) continue;
    HeldAddresses::Wanted& wanted = entries[key.name];
    wanted.by_arp = entry.method == model::EntryAddress::Method::kArp;
    wanted.lingers = !wanted.by_arp;
    for (const auto& [host, report] : view.records().Of<model::EntryReport>())
      wanted.has_holder |= report.held.contains(key.name);
    const auto* const assignment = view.records().Find<model::EntryAssignment>(key);
    // The provider routes the address to its former holder until the command has succeeded.
    if (assignment != nullptr && (assignment->applied || assignment->hosts.contains(name_)))
      wanted.assigned = assignment->hosts.contains(name_);
  }
  return desired;
}

agent::Background EntryHolder::Run() {
  const std::string key = model::KeyFor<model::EntryReport>({.scope = name_});
  while (true) {
    const HeldAddresses::Desired desired = DesiredNow();
    const bool has_entries = desired.entries && !desired.entries->empty();
    const bool is_idle = !has_entries && held_.empty();
    if (!is_idle) {
      const auto reconcile = [this, desired] {
        return absl::StatusOr<model::EntryReport>(held_.Reconcile(desired));
      };
      KEELSON_AWAIT_RESULT(report, worker_.Run(reconcile));
      if (report.ok() && has_entries) host_.publisher().Set(key, model::EncodeText(*report));
    } else if (desired.entries && host_.cache().view().RevisionOf(key) != 0) {
      host_.publisher().Set(key, std::nullopt);
    }
    KEELSON_AWAIT(loop_.Sleep(absl::Milliseconds(is_idle ? 1000 : 200)));
  }
}

absl::Status RemoveEntryAddresses(const std::string& run_directory) {
  HeldAddresses held(run_directory);
  HeldAddresses::Desired none;
  none.entries.emplace();
  held.Reconcile(none);
  return held.empty() ? absl::OkStatus() : absl::UnknownError("cannot remove an entry address");
}

}  // namespace keelson::ingress
