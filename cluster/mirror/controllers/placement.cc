#include "cluster/mirror/controllers/placement.h"

#include <tuple>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "cluster/model/app_limits.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/eligible.h"
#include "cluster/schedule/stranded.h"

namespace keelson::mirror {
namespace {

bool IsAllocatedOn(const model::ClusterView& view, const model::SlotId& slot,
                   const std::string& host) {
  return absl::c_any_of(view.TasksOf(slot.app()), [&](const auto* entry) {
    return entry->first.host == host && *entry->second.slot() == slot;
  });
}

bool IsLasting(const std::optional<model::Condition>& condition) {
  return condition && condition->lasting;
}

}  // namespace

std::vector<model::Allocation> DesiredSlotsOf(const model::ClusterView& view,
                                              const model::AppId& app) {
  std::vector<model::Allocation> slots;
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || found->second.application() == nullptr) return slots;
  const model::ApplicationSpec& application = *found->second.application();
  if (ExceededLimit(view, app, application)) return slots;
  const auto& scale = found->second.desired->scale;
  for (const auto& [name, spec] : application.services) {
    if (spec->deploy.mode == model::DeploySpec::Mode::kGlobal) continue;
    const int64_t replicas = scale.contains(name) ? scale.at(name) : ReplicasOf(*spec);
    for (int64_t number = 1; number <= replicas; ++number) {
      slots.push_back(
          {.slot = {{app, name}, number}, .spec = spec, .volumes = VolumesOf(*spec, application)});
    }
  }
  return slots;
}

int64_t DesiredBytesOf(const model::ClusterView& view, const model::AppId& app) {
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.desired) return model::kDefaultMirrorBytes;
  return found->second.desired->mirror_bytes.value_or(model::kDefaultMirrorBytes);
}

std::string SizeText(int64_t bytes) {
  if (bytes < (int64_t{1} << 30)) return absl::StrCat(bytes >> 20, " MiB");
  const int64_t tenths = (bytes >> 20) * 10 / 1024;
  return absl::StrFormat("%g GiB", static_cast<double>(tenths) / 10);
}

MirrorPlacement::MirrorPlacement(const model::ClusterView& view, const std::string& name,
                                 const model::Mirror& mirror)
    : view_(view), name_(name), mirror_(mirror), volumes_(VolumesOfMirror(view, name)) {
  for (model::Allocation& slot : DesiredSlotsOf(view, mirror.app)) {
    const auto uses = [&](const model::DataMount& mount) {
      if (mirror.formatted) return volumes_.contains(mount.name);
      return CanBeMirrored(mount, slot.volumes) && IsAllocatedOn(view, slot.slot, mirror.primary);
    };
    if (absl::c_any_of(AllDataOf(view, slot), uses)) users_.push_back(std::move(slot));
  }
}

std::optional<std::string> MirrorPlacement::ImageObjection(const std::string& host) const {
  if (!view_.IsLive(host) || !view_.hosts().at(host).info) return "is lost";
  if (const auto problem = MirroringProblemOf(view_, host)) return "cannot mirror: " + *problem;
  if (mirror_.kept.contains(host)) return "keeps an earlier copy";
  const model::HostView& state = view_.hosts().at(host);
  if (host != mirror_.primary && state.settings.availability != model::Availability::kActive)
    return state.drained() ? "is drained" : "is cordoned";
  const model::MirrorReport* const report = FindMirrorReport(view_, name_, host);
  const int64_t own = report != nullptr ? report->image_bytes : 0;
  for (const auto& [volume, record] : volumes_) {
    const bool is_alias = report != nullptr && report->volumes.contains(volume);
    if (own == 0 && !is_alias && state.info->HasVolume(volume))
      return "has an outdated copy of " + volume;
  }
  const int64_t available = FindMirrorHost(view_, host)->free_bytes + own;
  if (available >= mirror_.bytes) return std::nullopt;
  return absl::StrCat("has ", SizeText(available), " available, but the volumes need ",
                      SizeText(mirror_.bytes), " (x-size)");
}

std::optional<std::string> MirrorPlacement::LastingObjection(const std::string& host) const {
  const auto state = view_.hosts().find(host);
  if (state == view_.hosts().end()) return "has left the cluster";
  const bool is_known = state->second.info && state->second.info->engine;
  for (const model::Allocation& user : users_) {
    const schedule::Service service = schedule::ServiceOf(user.service(), user.spec);
    if (is_known && !schedule::MeetsAll(host, state->second, service.constraints))
      return "does not meet the constraints of " + service.name;
    for (const model::DataMount& mount : AllDataOf(view_, user)) {
      const auto found = view_.resources().volumes().find(mount.name);
      if (found == view_.resources().volumes().end() || mount.ephemeral) continue;
      const model::Volume& other = found->second;
      // Of two mirrors that one container needs, the one with the greater name follows.
      if (other.removed || other.host == host || other.mirror >= name_) continue;
      return absl::StrCat("does not have ", mount.name, ", which ", service.name, " needs");
    }
  }
  return std::nullopt;
}

std::optional<std::string> MirrorPlacement::ServiceObjection(const std::string& host) const {
  return ObjectionOfUsers(host, /*ignores_drain=*/false);
}

std::optional<std::string> MirrorPlacement::FailOverObjection(const std::string& host) const {
  return ObjectionOfUsers(host, /*ignores_drain=*/true);
}

std::optional<std::string> MirrorPlacement::ObjectionOfUsers(const std::string& host,
                                                             bool ignores_drain) const {
  if (auto objection = LastingObjection(host)) return objection;
  for (const model::Allocation& user : users_) {
    schedule::Service service = schedule::ServiceOf(user.service(), user.spec);
    service.ignores_drain = ignores_drain;
    std::string objection = schedule::IneligibleBecause(host, view_.hosts().at(host), service);
    if (!objection.empty()) return objection;
  }
  return std::nullopt;
}

bool MirrorPlacement::AreServicesStranded() const {
  const auto host = view_.hosts().find(mirror_.primary);
  if (users_.empty() || host == view_.hosts().end() || !host->second.info) return false;
  if (!schedule::HasLostEngine(host->second) && !IsLasting(host->second.info->conditions.disk))
    return false;
  return absl::c_none_of(view_.TasksOn(mirror_.primary), [this](const auto* entry) {
    const std::optional<model::TaskStatus>& status = entry->second.status;
    return status && status->running && absl::c_any_of(users_, [&](const model::Allocation& user) {
             return user.slot == status->slot;
           });
  });
}

bool MirrorPlacement::AreServicesIsolated() const {
  const auto host = view_.hosts().find(mirror_.primary);
  if (host == view_.hosts().end() || !host->second.info) return false;
  if (!IsLasting(host->second.isolation) && !IsLasting(host->second.info->conditions.network))
    return false;
  for (const model::Allocation& slot : DesiredSlotsOf(view_, mirror_.app)) {
    if (!IsAllocatedOn(view_, slot.slot, mirror_.primary)) continue;
    for (const model::DataMount& mount : AllDataOf(view_, slot)) {
      if (!mount.ephemeral && !volumes_.contains(mount.name)) return false;
    }
  }
  return absl::c_any_of(users_, [](const auto& user) { return !user.spec->networks.empty(); });
}

absl::StatusOr<std::string> MirrorPlacement::ChooseCopy() const {
  constexpr size_t kMaxObjections = 5;
  std::map<std::string, int64_t> images;
  for (const auto& [key, other] : view_.records().Of<model::Mirror>()) {
    for (const std::string& host : other.hosts()) ++images[host];
  }
  std::vector<std::tuple<bool, int64_t, std::string>> ranks;
  std::vector<std::string> objections;
  for (const auto& [host, state] : view_.hosts()) {
    if (host == mirror_.primary || host == mirror_.copy) continue;
    const std::optional<std::string> objection = ImageObjection(host);
    if (!objection) {
      ranks.emplace_back(ServiceObjection(host).has_value(), images[host], host);
    } else if (objections.size() < kMaxObjections) {
      objections.push_back(absl::StrCat(host, " ", *objection));
    }
  }
  if (!ranks.empty()) return std::get<std::string>(*absl::c_min_element(ranks));
  return absl::FailedPreconditionError(absl::StrCat(
      "no host can take the second copy: ",
      objections.empty() ? "the cluster has no further host" : absl::StrJoin(objections, "; ")));
}

std::optional<std::string> MirrorPlacement::ChoosePrimary() const {
  if (mirror_.copy && !ImageObjection(*mirror_.copy) && !ServiceObjection(*mirror_.copy))
    return mirror_.copy;
  const absl::StatusOr<std::string> other = ChooseCopy();
  if (!other.ok() || ServiceObjection(*other)) return std::nullopt;
  return *other;
}

}  // namespace keelson::mirror
