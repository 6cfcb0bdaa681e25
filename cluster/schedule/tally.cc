#include "cluster/schedule/tally.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace keelson::schedule {
namespace {

std::string TwinsName(const std::string& app, const std::string& service) {
  return absl::StrCat(app, "/", service);
}

// Adds `sign` to the count of `key`, and removes the key when nothing is left.
void CountKey(std::map<std::string, int>& map, const std::string& key, int sign) {
  const auto found = map.try_emplace(key, 0).first;
  found->second += sign;
  KEELSON_CHECK(found->second >= 0, "only what was counted is taken away");
  if (found->second == 0) map.erase(found);
}

}  // namespace

Tally::Tally(const model::ClusterView& view) : view_(view), table_(0) { Refresh(); }

void Tally::ReadAll() {
  table_ = HostTable(view_.hosts().size());
  hosts_.clear();
  containers_.clear();
  twins_.clear();
  volumes_.clear();
  ports_.clear();
  constraints_.clear();
  for (const auto& [name, host] : view_.hosts()) hosts_.push_back({.name = name});
  for (size_t number = 0; number < hosts_.size(); ++number) ReadHost(number);
  for (const auto& [name, container] : view_.containers()) ReadContainer(name);
}

Tally::News Tally::Refresh() {
  EndOfApp();
  if (!trial_.empty() || !removed_.empty()) ++version_;
  for (const Counted& one : trial_) Count(one, -1);
  trial_.clear();
  for (auto& [name, one] : removed_) {
    // The last of its service may have gone in between.
    one.twins = &twins_[one.name];
    Count(one, 1);
  }
  containers_.merge(removed_);
  removed_.clear();
  std::set<std::string> hosts;
  std::set<model::ContainerName> containers;
  const bool complete = view_.changes().Read(&mark_, [&](const model::ChangeLog::Entry& entry) {
    if (entry.what == model::ChangeLog::What::kHost) hosts.insert(entry.name);
    if (entry.what == model::ChangeLog::What::kContainer) containers.insert({entry.name, entry.id});
  });
  const bool same_hosts = view_.hosts().size() == hosts_.size() &&
                          std::all_of(hosts.begin(), hosts.end(), [this](const std::string& host) {
                            return NumberOf(host) != kNoHost && view_.hosts().contains(host);
                          });
  if (!complete || !same_hosts) {
    ++version_;
    ReadAll();
    return {.anew = true};
  }
  if (!hosts.empty() || !containers.empty()) ++version_;
  News news;
  for (const std::string& host : hosts) news.hosts.push_back(NumberOf(host));
  for (const size_t host : news.hosts) ReadHost(host);
  for (const model::ContainerName& name : containers) ReadContainer(name);
  return news;
}

size_t Tally::NumberOf(const std::string& host) const {
  const auto found =
      std::lower_bound(hosts_.begin(), hosts_.end(), host,
                       [](const HostRow& row, const std::string& name) { return row.name < name; });
  if (found == hosts_.end() || found->name != host) return kNoHost;
  return static_cast<size_t>(found - hosts_.begin());
}

void Tally::ReadHost(size_t number) {
  HostRow& row = hosts_[number];
  row.view = &view_.hosts().at(row.name);
  const auto count = [&](int sign) {
    for (const std::string& volume : row.volumes) CountVolume(volume, row.name, sign);
    for (const model::HeldPort& port : row.held_ports) {
      const std::string holder = port.holder.empty() ? "another program" : port.holder;
      CountPort({port.port, port.protocol}, number, holder, sign);
    }
  };
  count(-1);
  row.volumes.clear();
  row.held_ports.clear();
  Room capacity;
  if (const auto& info = row.view->info) {
    row.volumes = info->volumes;
    row.held_ports = info->held_ports;
    capacity = Room::There(info->cpus, info->memory);
  }
  count(1);
  table_.Update(number, [&capacity](HostUse& use) { use.capacity = capacity; });
}

void Tally::ReadContainer(const model::ContainerName& name) {
  if (const auto old = containers_.find(name); old != containers_.end()) {
    Count(old->second, -1);
    containers_.erase(old);
  }
  const auto found = view_.containers().find(name);
  if (found == view_.containers().end() || !found->second.allocation) return;
  const model::Allocation& allocation = *found->second.allocation;
  Load load = LoadOf(allocation.spec);
  Counted one{.name = TwinsName(allocation.app, allocation.service),
              .host = NumberOf(name.host),
              .host_name = name.host,
              .reserved = Room::Needed(load.cpus, load.memory),
              .ports = std::move(load.host_ports),
              .constraints = std::move(load.constraints)};
  one.twins = &twins_[one.name];
  // Each host has its own data of a global service, which has no slots.
  if (allocation.slot != 0) one.volumes = std::move(load.volumes);
  if (found->second.state) {
    one.measured = Room::Needed(found->second.state->cpus, found->second.state->memory);
  }
  Count(one, 1);
  containers_.emplace(name, std::move(one));
}

void Tally::Count(const Counted& one, int sign) {
  one.twins->count += sign;
  Measure(one, sign);
  for (const std::string& volume : one.volumes) CountVolume(volume, one.host_name, sign);
  for (const std::string& constraint : one.constraints) CountKey(constraints_, constraint, sign);
  if (one.host != kNoHost) {
    CountRoom(one, sign);
    for (const HostPort& port : one.ports) CountPort(port, one.host, one.name, sign);
  }
  if (one.twins->count == 0) twins_.erase(one.name);
}

void Tally::CountRoom(const Counted& one, int sign) {
  const Room measured = one.twins->measured();
  const Room unreserved{one.reserved.cpus == 0 ? 1 : 0, one.reserved.memory == 0 ? 1 : 0};
  table_.Update(one.host, [&](HostUse& use) {
    use.containers += sign;
    use.reserved.cpus += sign * one.reserved.cpus;
    use.reserved.memory += sign * one.reserved.memory;
    use.expected.cpus += sign * (one.reserved.cpus + unreserved.cpus * measured.cpus);
    use.expected.memory += sign * (one.reserved.memory + unreserved.memory * measured.memory);
  });
  Twins::Here& here = one.twins->hosts[one.host];
  here.count += sign;
  here.unreserved.cpus += sign * unreserved.cpus;
  here.unreserved.memory += sign * unreserved.memory;
  if (here.count == 0) one.twins->hosts.erase(one.host);
}

// A new largest figure counts for all of the service that reserve nothing.
void Tally::Measure(const Counted& one, int sign) {
  const Room before = one.twins->measured();
  const auto change = [sign](std::multiset<int64_t>& figures, int64_t figure) {
    if (figure == 0) return;
    if (sign > 0) {
      figures.insert(figure);
    } else {
      figures.erase(figures.find(figure));
    }
  };
  change(one.twins->cpus, one.measured.cpus);
  change(one.twins->memory, one.measured.memory);
  const Room after = one.twins->measured();
  if (before == after) return;
  for (const auto& [host, here] : one.twins->hosts) {
    table_.Update(host, [&before, &after, &here = here](HostUse& use) {
      use.expected.cpus += (after.cpus - before.cpus) * here.unreserved.cpus;
      use.expected.memory += (after.memory - before.memory) * here.unreserved.memory;
    });
  }
}

void Tally::CountPort(const HostPort& port, size_t host, const std::string& holder, int sign) {
  Holders& holders = ports_[port];
  CountKey(holders[host], holder, sign);
  if (holders[host].empty()) holders.erase(host);
  if (holders.empty()) ports_.erase(port);
}

void Tally::CountVolume(const std::string& volume, const std::string& host, int sign) {
  CountKey(volumes_[volume], host, sign);
  if (volumes_[volume].empty()) volumes_.erase(volume);
}

void Tally::Add(size_t host, const std::string& app, const Service& service) {
  Counted one{.name = TwinsName(app, service.name),
              .host = host,
              .host_name = hosts_[host].name,
              .reserved = Room::Needed(service.cpus, service.memory),
              .ports = service.host_ports};
  one.twins = &twins_[one.name];
  if (!service.global) one.volumes = service.volumes;
  Count(one, 1);
  trial_.push_back(std::move(one));
  ++version_;
}

void Tally::Remove(const model::ContainerName& name) {
  const auto found = containers_.find(name);
  if (found == containers_.end()) return;
  Count(found->second, -1);
  removed_.insert(containers_.extract(found));
  ++version_;
}

Room Tally::RoomOf(const model::ContainerName& name) const {
  const auto found = containers_.find(name);
  if (found == containers_.end()) return {};
  const Counted& one = found->second;
  return {one.reserved.cpus,
          one.reserved.memory > 0 ? one.reserved.memory : one.twins->measured().memory};
}

void Tally::AllowNew(const std::string& volume) {
  const auto found = volumes_.find(volume);
  if (found == volumes_.end()) return;
  for (const auto& [host, count] : found->second) set_aside_[volume][host] += count;
  volumes_.erase(found);
}

void Tally::EndOfApp() {
  for (const auto& [volume, homes] : set_aside_) {
    for (const auto& [host, count] : homes) volumes_[volume][host] += count;
  }
  set_aside_.clear();
}

Room Tally::ExpectedOf(const std::string& app, const Service& service) const {
  Room room = Room::Needed(service.cpus, service.memory);
  const Twins* const twins = TwinsOf(app, service.name);
  if (twins == nullptr) return room;
  if (room.cpus == 0) room.cpus = twins->measured().cpus;
  if (room.memory == 0) room.memory = twins->measured().memory;
  return room;
}

const Twins* Tally::TwinsOf(const std::string& app, const std::string& service) const {
  const auto found = twins_.find(TwinsName(app, service));
  return found != twins_.end() ? &found->second : nullptr;
}

const std::map<std::string, int>* Tally::HomesOf(const std::string& volume) const {
  const auto found = volumes_.find(volume);
  return found != volumes_.end() ? &found->second : nullptr;
}

const std::string* Tally::HolderOf(const HostPort& port, size_t host,
                                   const std::vector<model::ContainerName>& gone) const {
  const Holders* const holders = HoldersOf(port);
  if (holders == nullptr || !holders->contains(host)) return nullptr;
  for (const auto& [holder, count] : holders->at(host)) {
    int64_t left = count;
    for (const model::ContainerName& name : gone) {
      const auto found = containers_.find(name);
      if (found == containers_.end()) continue;
      const Counted& one = found->second;
      if (one.host != host || one.name != holder) continue;
      left -= std::count(one.ports.begin(), one.ports.end(), port);
    }
    if (left > 0) return &holder;
  }
  return nullptr;
}

const Tally::Holders* Tally::HoldersOf(const HostPort& port) const {
  const auto found = ports_.find(port);
  return found != ports_.end() ? &found->second : nullptr;
}

}  // namespace keelson::schedule
