#include "cluster/schedule/usage_index.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace keelson::schedule {
namespace {

// Adds `sign` to the count of `key`, and removes the key when nothing is left.
template <typename Key>
void CountKey(std::map<Key, int>& map, const Key& key, int sign) {
  const auto found = map.try_emplace(key, 0).first;
  found->second += sign;
  KEELSON_CHECK(found->second >= 0, "only what was counted is taken away");
  if (found->second == 0) map.erase(found);
}

}  // namespace

UsageIndex::UsageIndex(const model::ClusterView& view) : view_(view), table_(0) { Refresh(); }

void UsageIndex::ReadAll() {
  table_ = HostTable(view_.hosts().size());
  hosts_.clear();
  containers_.clear();
  replicas_.clear();
  ports_.clear();
  constraints_.clear();
  apart_rules_.clear();
  device_users_.clear();
  for (const auto& [name, host] : view_.hosts()) hosts_.push_back({.name = name});
  for (size_t number = 0; number < hosts_.size(); ++number) ReadHost(number);
  for (const auto& [name, container] : view_.tasks()) ReadContainer(name);
}

UsageIndex::News UsageIndex::Refresh() {
  if (!trial_.empty() || !removed_.empty()) ++version_;
  for (const Counted& one : trial_) Count(one, -1);
  trial_.clear();
  for (auto& [name, one] : removed_) {
    // The last of its service may have gone in between.
    one.replicas = &replicas_[one.service];
    Count(one, 1);
  }
  containers_.merge(removed_);
  removed_.clear();
  std::set<std::string> hosts;
  std::set<model::TaskId> containers;
  const bool complete = view_.changes().Read(&mark_, [&](const model::ChangeLog::Entry& entry) {
    if (const auto* const host = std::get_if<model::ChangeLog::HostName>(&entry)) {
      hosts.insert(host->name);
    }
    if (const auto* const task = std::get_if<model::TaskId>(&entry)) containers.insert(*task);
  });
  const bool same_hosts = view_.hosts().size() == hosts_.size() &&
                          std::all_of(hosts.begin(), hosts.end(), [this](const std::string& host) {
                            return NumberOf(host) != kNoHost && view_.hosts().contains(host);
                          });
  if (!complete || !same_hosts) {
    ++version_;
    ReadAll();
    return {.rebuilt = true};
  }
  if (!hosts.empty() || !containers.empty()) ++version_;
  News news;
  for (const std::string& host : hosts) news.hosts.push_back(NumberOf(host));
  for (const size_t host : news.hosts) ReadHost(host);
  for (const model::TaskId& name : containers) ReadContainer(name);
  return news;
}

size_t UsageIndex::NumberOf(const std::string& host) const {
  const auto found =
      std::lower_bound(hosts_.begin(), hosts_.end(), host,
                       [](const HostRow& row, const std::string& name) { return row.name < name; });
  if (found == hosts_.end() || found->name != host) return kNoHost;
  return static_cast<size_t>(found - hosts_.begin());
}

void UsageIndex::ReadHost(size_t number) {
  HostRow& row = hosts_[number];
  row.view = &view_.hosts().at(row.name);
  const auto count = [&](int sign) {
    for (const model::HeldPort& port : row.held_ports) {
      const std::string holder = port.holder.empty() ? "another program" : port.holder;
      CountPort({port.port, port.protocol}, number, holder, sign);
    }
  };
  count(-1);
  row.held_ports.clear();
  Capacity capacity;
  if (const auto& info = row.view->info) {
    row.held_ports = info->held_ports;
    capacity = Capacity::There(info->cpus, info->memory);
  }
  count(1);
  table_.Update(number, [&capacity](HostUse& use) { use.capacity = capacity; });
}

void UsageIndex::ReadContainer(const model::TaskId& name) {
  if (const auto old = containers_.find(name); old != containers_.end()) {
    Count(old->second, -1);
    containers_.erase(old);
  }
  const auto found = view_.tasks().find(name);
  if (found == view_.tasks().end() || !found->second.allocation) return;
  const model::Allocation& allocation = *found->second.allocation;
  Load load = LoadOf(*allocation.spec);
  Counted one{.service = allocation.slot.service,
              .host = NumberOf(name.host),
              .reserved = Capacity::Needed(load.cpus, load.memory),
              .ports = std::move(load.host_ports),
              .constraints = allocation.spec->deploy.placement.constraints,
              .apart = allocation.spec->neighbours.apart,
              .has_devices = ReservesDevices(*allocation.spec)};
  one.replicas = &replicas_[one.service];
  if (found->second.status) {
    one.measured = Capacity::Needed(found->second.status->cpus, found->second.status->memory);
  }
  Count(one, 1);
  containers_.emplace(name, std::move(one));
}

void UsageIndex::Count(const Counted& one, int sign) {
  one.replicas->count += sign;
  Measure(one, sign);
  for (const std::string& constraint : one.constraints) CountKey(constraints_, constraint, sign);
  for (const std::string& entry : one.apart)
    CountKey(apart_rules_, std::pair(one.service, entry), sign);
  if (one.host != kNoHost) {
    CountCapacity(one, sign);
    if (one.has_devices) CountKey(device_users_, std::pair(one.service, one.host), sign);
    for (const model::PortId& port : one.ports)
      CountPort(port, one.host, one.service.ToString(), sign);
  }
  if (one.replicas->count == 0) replicas_.erase(one.service);
}

void UsageIndex::CountCapacity(const Counted& one, int sign) {
  const Capacity measured = one.replicas->measured();
  const Capacity unreserved{one.reserved.cpus == 0 ? 1 : 0, one.reserved.memory == 0 ? 1 : 0};
  table_.Update(one.host, [&](HostUse& use) {
    use.containers += sign;
    use.reserved.cpus += sign * one.reserved.cpus;
    use.reserved.memory += sign * one.reserved.memory;
    use.expected.cpus += sign * (one.reserved.cpus + unreserved.cpus * measured.cpus);
    use.expected.memory += sign * (one.reserved.memory + unreserved.memory * measured.memory);
  });
  Replicas::Here& here = one.replicas->hosts[one.host];
  here.count += sign;
  here.unreserved.cpus += sign * unreserved.cpus;
  here.unreserved.memory += sign * unreserved.memory;
  if (here.count == 0) one.replicas->hosts.erase(one.host);
}

// A new largest figure counts for all of the service that reserve nothing.
void UsageIndex::Measure(const Counted& one, int sign) {
  const Capacity before = one.replicas->measured();
  const auto change = [sign](std::multiset<int64_t>& figures, int64_t figure) {
    if (figure == 0) return;
    if (sign > 0) {
      figures.insert(figure);
    } else {
      figures.erase(figures.find(figure));
    }
  };
  change(one.replicas->cpus, one.measured.cpus);
  change(one.replicas->memory, one.measured.memory);
  const Capacity after = one.replicas->measured();
  if (before == after) return;
  for (const auto& [host, here] : one.replicas->hosts) {
    table_.Update(host, [&before, &after, &here = here](HostUse& use) {
      use.expected.cpus += (after.cpus - before.cpus) * here.unreserved.cpus;
      use.expected.memory += (after.memory - before.memory) * here.unreserved.memory;
    });
  }
}

void UsageIndex::CountPort(const model::PortId& port, size_t host, const std::string& holder,
                           int sign) {
  Holders& holders = ports_[port];
  CountKey(holders[host], holder, sign);
  if (holders[host].empty()) holders.erase(host);
  if (holders.empty()) ports_.erase(port);
}

void UsageIndex::Add(size_t host, const model::AppId& app, const Service& service) {
  Counted one{.service = {app, service.name},
              .host = host,
              .reserved = Capacity::Needed(service.cpus, service.memory),
              .ports = service.host_ports,
              .apart = service.spec->neighbours.apart,
              .has_devices = ReservesDevices(*service.spec)};
  one.replicas = &replicas_[one.service];
  Count(one, 1);
  trial_.push_back(std::move(one));
  ++version_;
}

void UsageIndex::Remove(const model::TaskId& name) {
  const auto found = containers_.find(name);
  if (found == containers_.end()) return;
  Count(found->second, -1);
  removed_.insert(containers_.extract(found));
  ++version_;
}

Capacity UsageIndex::CapacityOf(const model::TaskId& name) const {
  const auto found = containers_.find(name);
  if (found == containers_.end()) return {};
  const Counted& one = found->second;
  return {one.reserved.cpus,
          one.reserved.memory > 0 ? one.reserved.memory : one.replicas->measured().memory};
}

Capacity UsageIndex::ExpectedOf(const model::AppId& app, const Service& service) const {
  Capacity room = Capacity::Needed(service.cpus, service.memory);
  const Replicas* const replicas = ReplicasOf(app, service.name);
  if (replicas == nullptr) return room;
  if (room.cpus == 0) room.cpus = replicas->measured().cpus;
  if (room.memory == 0) room.memory = replicas->measured().memory;
  return room;
}

const Replicas* UsageIndex::ReplicasOf(const model::AppId& app, const std::string& service) const {
  const auto found = replicas_.find({app, service});
  return found != replicas_.end() ? &found->second : nullptr;
}

const std::string* UsageIndex::HolderOf(const model::PortId& port, size_t host,
                                        const std::vector<model::TaskId>& gone) const {
  const Holders* const holders = HoldersOf(port);
  if (holders == nullptr || !holders->contains(host)) return nullptr;
  for (const auto& [holder, count] : holders->at(host)) {
    int64_t left = count;
    for (const model::TaskId& name : gone) {
      const auto found = containers_.find(name);
      if (found == containers_.end()) continue;
      const Counted& one = found->second;
      if (one.host != host || one.service.ToString() != holder) continue;
      left -= std::count(one.ports.begin(), one.ports.end(), port);
    }
    if (left > 0) return &holder;
  }
  return nullptr;
}

const UsageIndex::Holders* UsageIndex::HoldersOf(const model::PortId& port) const {
  const auto found = ports_.find(port);
  return found != ports_.end() ? &found->second : nullptr;
}

}  // namespace keelson::schedule
