#include "cluster/schedule/data_placement.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/schedule/eligible.h"

namespace keelson::schedule {
namespace {

using Mode = VolumeNeeds::Mode;

Service WithTies(Service service, std::vector<Tie> ties) {
  for (Tie& tie : ties) service.ties.push_back(std::move(tie));
  return service;
}

DataPlacement::Choice ChooseWith(const VolumeNeeds& needs, const Service& service,
                                 const std::set<std::string>& avoid, model::Millis now,
                                 const DataPlacement::Chooser& choose) {
  const auto attempt = [&](Mode mode) -> DataPlacement::Choice {
    if (const auto problem = needs.Problem(mode)) return {{std::nullopt, *problem}, true};
    return {choose(WithTies(service, needs.Ties(mode)))};
  };
  DataPlacement::Choice choice = attempt(Mode::kKeep);
  if (needs.CanAbandon() && (!choice.host || avoid.contains(*choice.host))) {
    DataPlacement::Choice other = attempt(Mode::kAbandon);
    if (other.host || !choice.host) choice = std::move(other);
  }
  if (choice.host) choice.new_volumes = needs.NewVolumesOn(*choice.host, now);
  return choice;
}

bool SharesPath(const ServicePlan& plan, const std::string& path) {
  return absl::c_any_of(plan.service.host_paths,
                        [&path](const std::string& own) { return model::PathsOverlap(own, path); });
}

}  // namespace

// Constraints go first: a user may keep services with the same path apart on purpose.
bool DataPlacement::Allows(const Service& service, const std::string& host) const {
  const auto found = cluster_.hosts().find(host);
  if (found == cluster_.hosts().end() || !found->second.info || !found->second.info->engine) {
    return service.constraints.empty();
  }
  return MeetsAll(host, found->second, service.constraints);
}

// Returns the name of the newest data that a container of the application has in one of the
// service's host paths.
std::optional<std::string> DataPlacement::SharedPathOf(const ServicePlan& plan) const {
  const Service& service = plan.service;
  const bool must_spread = service.max_per_host > 0 || !service.host_ports.empty();
  std::optional<std::string> best;
  int64_t generation = 0;
  for (const std::string& name : index_.HostPathsOf(app_)) {
    const std::optional<model::Volume> volume = index_.Newest(name);
    if (!volume || volume->removed || volume->generation <= generation) continue;
    if (must_spread && volume->owner.service.name == service.name) continue;
    if (!SharesPath(plan, volume->path) || !Allows(service, volume->host)) continue;
    best = name;
    generation = volume->generation;
  }
  return best;
}

std::optional<Tie> DataPlacement::TieToReader(const ServicePlan& plan) const {
  std::map<std::string, std::string> hosts = placed_;
  for (const auto* const entry : cluster_.TasksOf(app_)) {
    const auto& [id, task] = *entry;
    if (!task.allocation || !cluster_.IsLive(id.host) || cluster_.hosts().at(id.host).drained())
      continue;
    if (task.status && task.status->refused()) continue;
    hosts.try_emplace(task.allocation->service(), id.host);
  }
  for (const std::string& reader : plan.path_readers) {
    const auto host = hosts.find(reader);
    if (host == hosts.end() || !Allows(plan.service, host->second)) continue;
    return Tie{Tie::Kind::kOnly,
               {host->second},
               absl::StrCat("is not the host of ", reader, ", which reads the same host path")};
  }
  return std::nullopt;
}

std::optional<Tie> DataPlacement::AddNeeds(const ServicePlan& plan, int64_t slot,
                                           VolumeNeeds& needs) const {
  if (plan.service.global) return std::nullopt;
  const model::SlotId id{{app_, plan.service.name}, slot};
  bool has_host_path = false;
  for (const model::DataMount& mount : DataOfSlot(plan, id, index_)) {
    needs.Add(mount, id, plan.service);
    if (mount.kind != model::DataKind::kHostPath) continue;
    const std::optional<model::Volume> volume = index_.Newest(mount.name);
    has_host_path |= volume ? !volume->removed : !index_.UsersOf(mount.name).empty();
  }
  if (has_host_path || plan.service.host_paths.empty()) return std::nullopt;
  const std::optional<std::string> shared = SharedPathOf(plan);
  if (!shared) return TieToReader(plan);
  needs.AddSharedPath(*shared);
  return std::nullopt;
}

std::optional<std::string> DataPlacement::HostOfSlot(const ServicePlan& plan, int64_t slot) const {
  if (plan.service.global) return std::nullopt;
  const model::SlotId id{{app_, plan.service.name}, slot};
  for (const model::DataMount& mount : DataOfSlot(plan, id, index_)) {
    const std::optional<model::Volume> volume = index_.Newest(mount.name);
    if (volume && !volume->removed && !mount.ephemeral) return volume->host;
  }
  return std::nullopt;
}

std::optional<std::string> DataPlacement::HostOfData(const ServicePlan& plan) const {
  return plan.service.replicas == 1 ? HostOfSlot(plan, 1) : std::nullopt;
}

std::optional<std::string> DataPlacement::HostOfDataFor(const ServicePlan& plan) const {
  if (auto own = HostOfData(plan)) return own;
  for (const auto& [name, other] : plan_.services) {
    auto host = HostOfData(other);
    if (host && Allows(plan.service, *host)) return host;
  }
  return std::nullopt;
}

DataPlacement::Choice DataPlacement::Choose(const ServicePlan& plan, int64_t slot,
                                            const std::set<std::string>& avoid, model::Millis now,
                                            const Chooser& choose) const {
  VolumeNeeds needs(cluster_, index_, requested_);
  const std::optional<Tie> reader = AddNeeds(plan, slot, needs);
  if (needs.empty()) return {choose(plan.service)};
  Service service = plan.service;
  if (reader) service.ties.push_back(*reader);
  Choice choice = ChooseWith(needs, service, avoid, now, choose);
  if (!choice.host || choice.new_volumes.empty() || slot != 1) return choice;
  // If each host had some of an application's data, the loss of any host would stop it.
  const std::optional<std::string> together =
      plan.service.replicas == 1 && plan.service.peers.empty() ? HostOfDataFor(plan) : std::nullopt;
  if (!together || together == choice.host ||
      (avoid.contains(*together) && !avoid.contains(*choice.host)))
    return choice;
  service.ties.push_back({Tie::Kind::kOnly, {*together}});
  Choice there = ChooseWith(needs, service, avoid, now, choose);
  // Data that exists is never given up merely to be with other data.
  if (!there.host || there.new_volumes != choice.new_volumes) return choice;
  there.reason = "the application's other data is there";
  return there;
}

DataPlacement::Choice DataPlacement::ChooseForWhole(const std::set<std::string>& avoid,
                                                    model::Millis now,
                                                    const Chooser& choose) const {
  VolumeNeeds needs(cluster_, index_, requested_);
  for (const auto& [name, plan] : plan_.services) {
    for (int64_t slot = 1; slot <= plan.service.replicas; ++slot) AddNeeds(plan, slot, needs);
  }
  return ChooseWith(needs, *plan_.whole, avoid, now, choose);
}

Service DataPlacement::Tied(const ServicePlan& plan, int64_t slot) const {
  VolumeNeeds needs(cluster_, index_, requested_);
  const std::optional<Tie> reader = AddNeeds(plan, slot, needs);
  Service service = WithTies(plan.service, needs.Ties(Mode::kKeep));
  if (reader) service.ties.push_back(*reader);
  if (const auto problem = needs.Problem(Mode::kKeep)) {
    service.ties.insert(service.ties.begin(), {Tie::Kind::kOnly, {}, "cannot run it: " + *problem});
  }
  return service;
}

bool DataPlacement::MayGiveUpData() const {
  return absl::c_any_of(requested_, [](const auto& request) {
    return request.second != model::RolloutStatus::kSpent;
  });
}

void DataPlacement::Placed(const ServicePlan& plan, const std::string& host) {
  if (!plan.service.host_paths.empty()) placed_[plan.service.name] = host;
}

}  // namespace keelson::schedule
