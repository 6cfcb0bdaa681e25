#include "cluster/schedule/data_balance.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/move_plan.h"
#include "cluster/schedule/quorum.h"

namespace keelson::schedule {
namespace {

using VolumesByApp = std::map<model::AppId, std::set<std::string>>;

std::map<std::string, VolumesByApp> MovableDataByHost(const model::ClusterView& view) {
  std::set<std::string> ephemeral;
  for (const auto& [id, task] : view.tasks()) {
    if (!task.allocation) continue;
    for (const model::DataMount& mount : model::AllDataOf(view, *task.allocation)) {
      if (mount.ephemeral) ephemeral.insert(mount.name);
    }
  }
  std::map<std::string, VolumesByApp> data;
  for (const auto& [name, volume] : view.resources().volumes()) {
    if (volume.removed || volume.mirror || ephemeral.contains(name)) continue;
    if (model::IsMissing(view, name, volume) || model::FindMoveOf(view, name)) continue;
    data[volume.host][volume.owner.app()].insert(name);
  }
  return data;
}

struct TargetHost {
  int64_t replicas = 0;    // Of the services that move, and the other members of their quorums.
  bool lacks_app = false;  // It has no other data of the application.
  size_t apps = 0;         // With data on it.
  size_t tasks = 0;
  std::string name = {};
  friend auto operator<=>(const TargetHost&, const TargetHost&) = default;
};

// The best one first.
std::set<TargetHost> TargetsFor(const model::ClusterView& view, const model::Move& move) {
  auto data = MovableDataByHost(view);
  std::set<model::ServiceId> services;
  for (const model::SlotId& slot : move.slots) {
    services.insert(slot.service);
    const auto app = view.apps().find(slot.app());
    if (app == view.apps().end() || app->second.application() == nullptr) continue;
    auto peers = QuorumPeersIn(*app->second.application());
    for (const std::string& peer : peers[slot.service.name]) services.insert({slot.app(), peer});
  }
  std::set<TargetHost> targets;
  for (const auto& [name, host] : view.hosts()) {
    if (name == move.from || !host.live) continue;
    if (host.settings.availability != model::Availability::kActive) continue;
    const auto tasks = view.TasksOn(name);
    const int64_t replicas = absl::c_count_if(tasks, [&services](const auto* entry) {
      return entry->second.allocation && services.contains(entry->second.slot()->service);
    });
    targets.insert({replicas, !data[name].contains(*move.apps().begin()), data[name].size(),
                    tasks.size(), name});
  }
  return targets;
}

// On success `view` becomes the state after the move.
template <typename Accepts>
absl::StatusOr<model::Move> MoveSomewhere(model::ClusterView& view,
                                          const std::set<std::string>& names, model::Millis now,
                                          Accepts accepts) {
  auto gathered = GatherMove(view, names, Named::kNo, now);
  if (!gathered.ok()) return gathered;
  absl::Status objection;
  for (const TargetHost& target : TargetsFor(view, *gathered)) {
    if (!accepts(*gathered, target)) continue;
    auto move = AimMove(view, *gathered, target.name);
    objection.Update(move.status());
    if (!move.ok()) continue;
    view = ForecastMove(std::move(view), *move, now).value();
    return move;
  }
  objection.Update(absl::FailedPreconditionError("no other host accepts new containers"));
  return objection;
}

bool IsAppReady(const model::ClusterView& view, const model::AppId& id) {
  const auto app = view.apps().find(id);
  return app != view.apps().end() && app->second.status &&
         app->second.status->step == model::RolloutStatus::Step::kReady;
}

}  // namespace

DataMoves PlanEvacuation(model::ClusterView view, const std::string& host, model::Millis now) {
  DataMoves plan;
  const auto attempt = [&](std::set<std::string> names) {
    std::erase_if(names, [&](const std::string& name) {
      const auto record = view.resources().volumes().find(name);
      return record == view.resources().volumes().end() || record->second.host != host;
    });
    if (names.empty()) return absl::OkStatus();
    const auto move = MoveSomewhere(view, names, now, [](const auto&...) { return true; });
    if (move.ok()) plan.moves.push_back(*move);
    return move.status();
  };
  for (const model::VolumeCopy& copy : model::VolumesIn(view)) {
    if (copy.host != host || copy.record || !copy.users.empty() ||
        copy.state != model::VolumeCopy::State::kValid)
      continue;
    plan.staying[copy.name] =
        absl::FailedPreconditionError("no service uses it; `kvctl volume cp` can save its files");
  }
  const VolumesByApp data = MovableDataByHost(view)[host];
  for (const auto& [app, names] : data) {
    if (attempt(names).ok()) continue;
    for (const std::string& name : names) {
      if (absl::Status status = attempt({name}); !status.ok()) plan.staying[name] = status;
    }
  }
  return plan;
}

std::vector<model::Move> PlanDataBalance(model::ClusterView view, size_t max_slots,
                                         model::Millis now) {
  std::vector<model::Move> moves;
  const auto data = MovableDataByHost(view);
  for (const auto& [host, apps] : data) {
    size_t here = apps.size();
    const auto accepts = [&, &from = host](const model::Move& move, const TargetHost& target) {
      return move.from == from && !move.slots.empty() && move.slots.size() <= max_slots &&
             target.replicas == 0 && target.apps + 2 <= here;
    };
    for (const auto& [app, names] : apps) {
      if (here < 2 || max_slots == 0 || !IsAppReady(view, app)) continue;
      auto move = MoveSomewhere(view, names, now, accepts);
      if (!move.ok()) continue;
      --here;
      max_slots -= move->slots.size();
      moves.push_back(*std::move(move));
    }
  }
  return moves;
}

}  // namespace keelson::schedule
