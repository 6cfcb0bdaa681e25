// The part of move_plan.h that finds the users of volumes.

#include "absl/algorithm/container.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/move_plan.h"
#include "cluster/schedule/together.h"

namespace keelson::schedule {
namespace {

// A container that exists, or that the desired state asks for.
struct DataUser {
  model::SlotId slot = {};
  Service service = {};
  std::set<std::string> volumes = {};
  bool is_on_source = false;
  bool stays_with_app = false;  // Its application keeps such containers on one host.
};

const model::ApplicationSpec* ActiveApplication(const model::ClusterView& view,
                                                const model::AppId& id) {
  using Step = model::RolloutStatus::Step;
  const auto found = view.apps().find(id);
  if (found == view.apps().end() || !found->second.desired) return nullptr;
  const model::AppView& app = found->second;
  const bool back =
      app.status && app.status->good &&
      (app.status->step == Step::kRollingBack || app.status->step == Step::kRolledBack);
  const auto release = app.releases.find(back ? *app.status->good : app.desired->release);
  return release != app.releases.end() ? &release->second.application : nullptr;
}

DataUser DataUserOf(const model::ClusterView& view, const model::Allocation& allocation,
                    const model::Move& move) {
  DataUser user{.slot = allocation.slot,
                .service = ServiceOf(allocation.service(), allocation.spec),
                .is_on_source = allocation.host == move.from};
  for (const model::DataMount& mount : model::AllDataOf(view, allocation))
    user.volumes.insert(mount.name);
  const model::ApplicationSpec* const app = ActiveApplication(view, allocation.app());
  user.stays_with_app = user.is_on_source && app != nullptr && move.from != move.to &&
                        (SingleHostNetworkOf(*app) || AffinityOf(*app).Attracts(user.service));
  return user;
}

std::vector<DataUser> AllDataUsers(const model::ClusterView& view, const model::Move& move) {
  std::vector<DataUser> users;
  for (const auto* const entry : view.TasksOn(move.from.value_or(move.to))) {
    const std::optional<model::Allocation>& allocation = entry->second.allocation;
    if (allocation && !allocation->slot.is_global() && !allocation->is_job())
      users.push_back(DataUserOf(view, *allocation, move));
  }
  for (const auto& [id, records] : view.apps()) {
    const model::ApplicationSpec* const app = ActiveApplication(view, id);
    if (app == nullptr) continue;
    for (const auto& [name, spec] : app->services) {
      model::Allocation wanted{.slot = {{id, name}, 1}, .spec = spec, .volumes = app->volumes};
      for (; DesiredSpecOf(view, wanted.slot) != nullptr; ++wanted.slot.number) {
        if (!model::AllDataOf(view, wanted).empty())
          users.push_back(DataUserOf(view, wanted, move));
      }
    }
  }
  return users;
}

bool UsesMovedData(const DataUser& user, const model::Move& move) {
  return absl::c_any_of(move.volumes, [&user](const auto& entry) {
    const model::Volume& volume = entry.second.next;
    if (user.volumes.contains(entry.first)) return true;
    // A container that only reads a host path has no record of it.
    return volume.kind == model::DataKind::kHostPath && user.is_on_source &&
           volume.owner.app() == user.slot.app() &&
           absl::c_any_of(user.service.host_paths, [&volume](const std::string& path) {
             return model::PathsOverlap(path, volume.path);
           });
  });
}

bool MustShareHost(const DataUser& a, const DataUser& b) {
  if (a.slot == b.slot) return true;
  if (a.slot.app() != b.slot.app() || !a.is_on_source || !b.is_on_source) return false;
  return (a.stays_with_app && b.stays_with_app) ||
         absl::c_linear_search(a.service.beside, b.service.name) ||
         absl::c_linear_search(b.service.beside, a.service.name);
}

// After `kvctl down`, any two volumes of an application may belong to one container.
bool BelongsToMoved(const model::ClusterView& view, const model::Volume& volume,
                    const model::Move& move) {
  return absl::c_any_of(move.volumes, [&](const auto& entry) {
    const model::Volume& moved = entry.second.next;
    if (moved.owner.app() == volume.owner.app() &&
        ActiveApplication(view, moved.owner.app()) == nullptr)
      return true;
    if (moved.owner == volume.owner && DesiredSpecOf(view, volume.owner) == nullptr) return true;
    return moved.kind == model::DataKind::kHostPath && volume.kind == moved.kind &&
           model::PathsOverlap(moved.path, volume.path);
  });
}

}  // namespace

const model::ServiceSpec* DesiredSpecOf(const model::ClusterView& view, const model::SlotId& slot) {
  const model::ApplicationSpec* const app = ActiveApplication(view, slot.app());
  if (app == nullptr) return nullptr;
  const auto service = app->services.find(slot.service.name);
  if (service == app->services.end() || IsGlobal(*service->second)) return nullptr;
  const auto& scales = view.apps().at(slot.app()).desired->scale;
  const auto scale = scales.find(slot.service.name);
  const int64_t replicas = scale != scales.end() ? scale->second : ReplicasOf(*service->second);
  return slot.number <= replicas ? &*service->second : nullptr;
}

std::vector<Service> IdleUsersOf(const model::ClusterView& view, const model::Move& move) {
  std::vector<Service> services;
  for (const model::AppId& id : move.apps()) {
    const model::ApplicationSpec* const app = ActiveApplication(view, id);
    if (app == nullptr) continue;
    for (const auto& [name, spec] : app->services) {
      const model::Allocation first{.slot = {{id, name}, 1}, .spec = spec, .volumes = app->volumes};
      if (IsGlobal(*spec) || DesiredSpecOf(view, first.slot) != nullptr) continue;
      const DataUser user = DataUserOf(view, first, move);
      if (UsesMovedData(user, move)) services.push_back(user.service);
    }
  }
  return services;
}

std::set<std::string> AddUsers(const model::ClusterView& view, model::Move* move) {
  std::vector<DataUser> users = AllDataUsers(view, *move);
  // The users before `end` move.
  auto end = std::stable_partition(users.begin(), users.end(), [move](const DataUser& user) {
    return UsesMovedData(user, *move);
  });
  std::set<std::string> used;
  for (auto user = users.begin(); user != end; ++user) {
    end = std::stable_partition(
        end, users.end(), [&user](const DataUser& other) { return MustShareHost(*user, other); });
    move->slots.insert(user->slot);
    move->images.insert({model::ImageOf(*user->service.spec), user->service.platform});
    used.insert(user->volumes.begin(), user->volumes.end());
  }
  std::set<std::string> others;
  for (const auto& [name, volume] : view.resources().volumes()) {
    if (volume.removed || volume.host != move->from || move->volumes.contains(name)) continue;
    if (used.contains(name) || BelongsToMoved(view, volume, *move)) others.insert(name);
  }
  return others;
}

}  // namespace keelson::schedule
