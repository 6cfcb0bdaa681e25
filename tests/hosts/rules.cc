#include "tests/hosts/rules.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "cluster/model/inventory.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/service.h"

namespace keelson::sim {

using model::TaskId;

void Rules::OnApplied(std::span<const storage::Change> changes) {
  std::set<TaskId> changed;
  int64_t revision = 0;
  for (const storage::Change& change : changes) {
    if (change.rev.main <= revision_) continue;
    if (revision != 0 && change.rev.main != revision) {
      CheckRevision(std::exchange(changed, {}));
      revision_ = revision;
    }
    revision = change.rev.main;
    const std::string key(change.now->key);
    const std::string value(change.now->value);
    const absl::Status read = truth_.Apply(key, change.deleted ? nullptr : &value, revision);
    if (!read.ok()) Broken(absl::StrCat("a written record is unreadable: ", read.message()));
    if (change.deleted || change.now->lease != 0) {
      pairs_.erase(key);
    } else {
      pairs_[key] = value;
    }
    const auto parsed = model::ParseKey(key);
    if (parsed) Count(*parsed, change.deleted);
    if (parsed && parsed->kind == model::RecordKind::kAllocation) changed.insert(parsed->task());
  }
  if (revision == 0) return;
  CheckRevision(changed);
  revision_ = revision;
}

void Rules::Count(const model::RecordKey& key, bool deleted) {
  using model::RecordKind;
  if (key.kind == RecordKind::kScheduler && !deleted) cluster_.Count("schedulers elected");
  if (key.kind == RecordKind::kHostLive && deleted) cluster_.Count("hosts taken for lost");
  if (key.kind == RecordKind::kPort && !deleted) cluster_.Count("ports claimed");
  if (key.kind == RecordKind::kAddress && !deleted) cluster_.Count("service addresses written");
  if (key.kind != RecordKind::kRolloutStatus || deleted) return;
  const auto& status = truth_.apps().at(key.app).status;
  cluster_.Count(absl::StrCat("applications that came to be ", model::StepName(status->step)));
}

void Rules::CheckRevision(const std::set<TaskId>& changed) {
  CheckAddresses();
  for (const TaskId& name : changed) {
    const auto found = truth_.tasks().find(name);
    const auto* const allocation = found != truth_.tasks().end() && found->second.allocation
                                       ? &*found->second.allocation
                                       : nullptr;
    const bool is_order = allocation == nullptr || allocation->stopped;
    if (is_order && !restoring_) unwanted_.insert(name);
    if (allocation == nullptr) continue;
    if (allocation->adopted) cluster_.Count("containers that a store had forgotten");
    cluster_.Count("allocations written");
    const std::string made_of =
        absl::StrCat(allocation->slot.ToString(), " ", allocation->document_hash);
    const auto [known, is_new] = made_of_.emplace(name, made_of);
    if (known->second != made_of) {
      Broken(absl::StrCat("allocation ", name.allocation.str(), " on ", name.host, " was ",
                          known->second, " and is ", made_of));
    }
    if (is_new) CheckCapacity(name.host);
    if (!is_new || restored_) continue;
    CheckPorts(*allocation);
    CheckImageVolumes(*allocation);
    CheckNewVolumes(*allocation);
  }
}

void Rules::CheckAddresses() {
  using Store = AddressRules::Store;
  Store store = restored_ ? Store::kRestored : Store::kIntact;
  if (restoring_) store = Store::kBeingRestored;
  if (const auto broken = addresses_.Check(truth_, store)) Broken(*broken);
}

// No container gets a port at which a container of another application listens.
void Rules::CheckPorts(const model::Allocation& allocation) const {
  for (const model::PortSpec& port : allocation.spec->ports) {
    for (const auto& [id, task] : truth_.tasks()) {
      if (!task.allocation || task.allocation->app() == allocation.app()) continue;
      for (const model::PortSpec& other : task.allocation->spec->ports) {
        if (ClusterPortOf(port) != ClusterPortOf(other)) continue;
        Broken(absl::StrCat(allocation.id.str(), " and ", id.allocation.str(), " both publish ",
                            ClusterPortOf(port)->ToString()));
      }
    }
  }
}

// An agent would refuse such a container, so DataRules cannot see this mistake of the scheduler.
void Rules::CheckImageVolumes(const model::Allocation& allocation) const {
  for (const model::DataMount& mount : model::AllDataOf(truth_, allocation)) {
    const auto record = truth_.resources().volumes().find(mount.name);
    if (mount.kind != model::DataKind::kAnonymousVolume ||
        record == truth_.resources().volumes().end())
      continue;
    // The host's own report may be newer than the record.
    if (truth_.hosts().at(allocation.host).info->volume_records.contains(mount.name)) continue;
    if (record->second.host == allocation.host) continue;
    Broken(absl::StrCat(allocation.id.str(), " is placed away from the data of ", mount.name,
                        ", which is on ", record->second.host));
  }
}

// The scheduler writes in order. Once it has stored that the latest request has ended, it gives up
// no further generation.
void Rules::CheckNewVolumes(const model::Allocation& allocation) {
  for (const auto& [name, grant] : allocation.new_volumes) {
    if (!granted_.emplace(name, grant.generation).second || grant.replaces == 0) continue;
    const auto app = truth_.apps().find(allocation.app());
    if (app == truth_.apps().end() || !app->second.desired || !app->second.status) continue;
    const model::RolloutStatus& status = *app->second.status;
    // One decision can both grant the request and end the rollout.
    if (status.step != model::RolloutStatus::Step::kRolling && status.since == allocation.since) {
      cluster_.Count("new volumes granted as their rollout ended");
      continue;
    }
    const auto request = status.new_volumes.find(name);
    if (status.new_volumes_at == app->second.desired->new_volumes_at &&
        request != status.new_volumes.end() && request->second == model::RolloutStatus::kSpent) {
      Broken(absl::StrCat(allocation.id.str(), " starts on an empty ", name,
                          ", although the request for a new volume has ended"));
    }
  }
}

// What is reserved on a host is there.
void Rules::CheckCapacity(const std::string& host) const {
  const auto found = truth_.hosts().find(host);
  if (found == truth_.hosts().end() || !found->second.info) {
    Broken(absl::StrCat("a container was placed on ", host, ", of which nothing is known"));
  }
  // Its agent has just begun, and has not asked its engine yet.
  if (!found->second.info->engine) return;
  double cpus = 0;
  int64_t memory = 0;
  for (const auto& [name, container] : truth_.tasks()) {
    if (name.host != host || !container.allocation) continue;
    const auto& allocation = *container.allocation;
    const schedule::Service service = schedule::ServiceOf(allocation.service(), allocation.spec);
    cpus += service.cpus;
    memory += service.memory;
  }
  constexpr double kRounding = 1e-6;  // ten times a tenth is a little more than one
  if (cpus > found->second.info->cpus + kRounding || memory > found->second.info->memory) {
    Broken(absl::StrCat(host, " has ", found->second.info->cpus, " cpus and ",
                        found->second.info->memory, " bytes, and ", cpus, " and ", memory,
                        " are reserved"));
  }
}

void Rules::CheckMayEnd(const std::string& host, const std::string& allocation) const {
  if (unwanted_.contains({host, model::AllocationId(allocation)})) return;
  Broken(absl::StrCat("the agent of ", host, " ends container ", allocation,
                      ", which the store has always wanted to run"));
}

}  // namespace keelson::sim
