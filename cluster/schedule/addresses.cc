#include "cluster/schedule/addresses.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "cluster/schedule/mutants.h"

namespace keelson::schedule {
namespace {

using model::AddressNumber;
using model::ServiceAddress;

// FNV-1a, since the result must be the same in every build.
uint32_t HashOfService(const model::ServiceId& service) {
  uint32_t hash = 2166136261U;
  for (const unsigned char c : service.ToString()) hash = (hash ^ c) * 16777619U;
  return hash;
}

// A `container_name`, and the `hostname` of an only replica, stand for the service as its aliases
// do. The `hostname` of several replicas resolves to all of them.
std::vector<std::string> StableAliasesOf(const std::string& service, const model::ServiceSpec& spec,
                                         int64_t replicas, std::vector<std::string> aliases) {
  const auto add = [&](const std::string& name) {
    if (!name.empty() && name != service && !absl::c_linear_search(aliases, name))
      aliases.push_back(name);
  };
  add(spec.container_name);
  if (!IsGlobal(spec) && replicas <= 1) add(spec.hostname);
  return aliases;
}

// Returns nothing for a service whose names resolve to its containers.
std::optional<ServiceAddress> AddressRecordOf(const model::ServiceId& service,
                                              const model::ServiceSpec& spec, int64_t replicas,
                                              const model::NetworkSpecs& networks) {
  if (spec.deploy.endpoint_mode == model::DeploySpec::EndpointMode::kDnsRoundRobin) return {};
  ServiceAddress record{service.app, service.name};
  for (const auto& [name, attachment] : spec.networks) {
    // The engine resolves the names in a network with a subnet.
    const auto network = networks.find(name);
    if (network == networks.end() || !HasSubnet(network->second))
      record.networks[name] = StableAliasesOf(service.name, spec, replicas, attachment.aliases);
  }
  return record.networks.empty() ? std::nullopt : std::optional(record);
}

int64_t ScaledReplicasOf(const std::string& service, const model::ServiceSpec& spec,
                         const model::DesiredState& desired) {
  const auto scale = desired.scale.find(service);
  return scale != desired.scale.end() ? scale->second : ReplicasOf(spec);
}

int64_t AllocatedReplicasOf(const model::ServiceId& service, const std::vector<AppTask>& tasks) {
  std::set<int64_t> slots;
  for (const AppTask& task : tasks) {
    if (task.allocation->slot.service == service) slots.insert(task.allocation->slot.number);
  }
  return std::ssize(slots);
}

// By service. The active release decides, then the last good one, and then the containers.
std::map<std::string, ServiceAddress> DesiredAddresses(const AddressInput& input) {
  std::map<std::string, ServiceAddress> records;
  for (const model::Release* const release : {input.active, input.good}) {
    if (release == nullptr) continue;
    for (const auto& [name, spec] : release->application.services) {
      if (records.contains(name)) continue;
      const int64_t replicas = ScaledReplicasOf(name, *spec, *input.desired);
      auto record =
          AddressRecordOf({input.app, name}, *spec, replicas, release->application.networks);
      if (!record) continue;
      record->idle = input.desired->IsStopped(name) || (!IsGlobal(*spec) && replicas == 0);
      records.emplace(name, *std::move(record));
    }
  }
  for (const AppTask& task : input.tasks) {
    const model::Allocation& allocation = *task.allocation;
    const std::string& name = allocation.service();
    if (allocation.is_job() || records.contains(name)) continue;
    // A change of `endpoint_mode` replaces no container, so the allocation may be outdated.
    if (input.active != nullptr && input.active->application.services.contains(name) && !task.held)
      continue;
    const model::ServiceId& service = allocation.slot.service;
    auto record = AddressRecordOf(service, *allocation.spec,
                                  AllocatedReplicasOf(service, input.tasks), allocation.networks);
    if (record) records.emplace(name, *std::move(record));
  }
  return records;
}

// Chooses the numbers of one application's services.
class AddressChooser {
 public:
  AddressChooser(const AddressInput& input, const ClaimedAddresses& claimed)
      : input_(input), resources_(input.cluster.resources()), claimed_(claimed) {}

  // Returns nothing if all numbers are taken.
  std::optional<AddressNumber> Choose(const model::ServiceId& service) const {
    const std::optional<AddressNumber> stored = resources_.AddressOf(service);
    const auto brought = BroughtByOrphan(service);
    if (brought && (!stored || !IsInUse(service)) && MayTakeOver(*brought)) return brought;
    if (stored) return stored;
    for (const AppTask& task : input_.tasks) {
      const std::optional<AddressNumber>& carried = task.allocation->service_address;
      if (task.allocation->slot.service == service && carried && IsFree(*carried)) return carried;
    }
    const uint32_t hash = HashOfService(service);
    const auto in_range = RangeIsOccupied() ? std::nullopt : FirstFree(1, kLastInRange, hash);
    return in_range ? in_range : FirstFree(kFirstOverflow, kLastOverflow, hash);
  }

 private:
  // The number of a container that this decision adopts. Callers still use that address.
  std::optional<AddressNumber> BroughtByOrphan(const model::ServiceId& service) const {
    for (const AppTask& task : input_.tasks) {
      if (!task.held || task.allocation->slot.service != service) continue;
      const bool is_orphan = !input_.cluster.tasks().at(*task.id).allocation;
      if (is_orphan && task.allocation->service_address) return task.allocation->service_address;
    }
    return std::nullopt;
  }

  // Whether the store knows a running container of the service. After a restore, that shows that
  // the service's record is still true.
  bool IsInUse(const model::ServiceId& service) const {
    const auto tasks = input_.cluster.TasksOf(service.app);
    return std::any_of(tasks.begin(), tasks.end(), [&](const auto* entry) {
      const model::Task& task = entry->second;
      return task.allocation && task.allocation->slot.service == service && task.status &&
             task.status->running && input_.cluster.IsLive(entry->first.host);
    });
  }

  bool MayTakeOver(AddressNumber number) const {
    const auto owner = resources_.addresses().find(number);
    if (owner == resources_.addresses().end()) return IsFree(number);
    return !claimed_.contains(number) && !IsInUse(owner->second.id());
  }

  // Whether another network of some host overlaps with the numbers in the cluster's range.
  bool RangeIsOccupied() const {
    return absl::c_any_of(input_.cluster.hosts(), [](const auto& host) {
      return host.second.info && absl::c_linear_search(host.second.info->occupied_subnets, 0);
    });
  }

  bool IsFree(AddressNumber number) const {
    return !claimed_.contains(number) && !resources_.HasAddressRecord(number);
  }

  std::optional<AddressNumber> FirstFree(AddressNumber first, AddressNumber last,
                                         uint32_t hash) const {
    const AddressNumber count = last - first + 1;
    if (kMutantAddressesAreShared) return first;
    for (AddressNumber step = 0; step < count; ++step) {
      const AddressNumber number = first + (hash + step) % count;
      if (IsFree(number)) return number;
    }
    return std::nullopt;
  }

  const AddressInput& input_;
  const model::ResourceView& resources_;
  const ClaimedAddresses& claimed_;
};

// Returns nothing if the stored record is current. Keeps the fields that a later version wrote.
std::optional<Action> PutIfChanged(const model::ResourceView& resources, AddressNumber number,
                                   ServiceAddress record) {
  const auto stored = resources.addresses().find(number);
  if (stored != resources.addresses().end() && stored->second.id() == record.id()) {
    record.origin = stored->second.origin;
    if (record == stored->second) return std::nullopt;
  }
  return Action{PutServiceAddress{number, std::move(record)}, Cause::kAddressChanged};
}

}  // namespace

void ReconcileAddresses(const AddressInput& input, ClaimedAddresses& claimed, Decision* decision) {
  const model::ResourceView& resources = input.cluster.resources();
  const AddressChooser chooser(input, claimed);
  std::map<std::string, AddressNumber> numbers;
  std::set<AddressNumber> kept;
  std::vector<Action> actions;
  const bool forgets = kMutantAddressEndsWithRelease && input.active != input.good;
  for (auto& [name, record] : DesiredAddresses(input)) {
    const std::optional<AddressNumber> number = chooser.Choose(record.id());
    if (!number || forgets) continue;
    numbers[name] = *number;
    kept.insert(*number);
    if (auto put = PutIfChanged(resources, *number, std::move(record))) {
      claimed.insert(*number);
      actions.push_back(*std::move(put));
    }
  }
  for (const AddressNumber number : resources.AddressesOf(input.app)) {
    if (!kept.contains(number) && !claimed.contains(number))
      actions.push_back({DeleteServiceAddress{number}, Cause::kAddressChanged});
  }
  for (Action& action : decision->actions) {
    auto* const put = std::get_if<PutAllocation>(&action.change);
    if (put == nullptr || put->allocation.app() != input.app) continue;
    const auto number = numbers.find(put->allocation.service());
    if (number != numbers.end()) put->allocation.service_address = number->second;
  }
  decision->actions.insert(decision->actions.begin(), actions.begin(), actions.end());
}

}  // namespace keelson::schedule
