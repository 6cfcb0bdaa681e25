#include "cluster/schedule/move_plan.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "cluster/model/host_health.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/action.h"
#include "cluster/schedule/eligible.h"
#include "cluster/schedule/forecast.h"

namespace keelson::schedule {
namespace {

template <typename... Parts>
absl::Status CannotMove(const Parts&... parts) {
  return absl::FailedPreconditionError(absl::StrCat(parts...));
}

absl::Status CheckMovingHost(const model::ClusterView& view, const std::string& name) {
  const auto host = view.hosts().find(name);
  if (host == view.hosts().end() || !host->second.info)
    return absl::NotFoundError("there is no host " + name + "; `kvctl node ls` lists the hosts");
  if (!host->second.live) return CannotMove(name, " is lost, and a move needs both hosts");
  const auto& features = host->second.info->features;
  const auto feature = features.find(model::kMovesFeature);
  if (feature == features.end())
    return CannotMove("the agent of ", name, " is too old to move volumes; upgrade it");
  return feature->second.ok ? absl::OkStatus() : CannotMove(name, ": ", feature->second.message);
}

absl::Status AddToMove(const model::ClusterView& view, const std::string& name, model::Move* move) {
  const auto found = view.resources().volumes().find(name);
  if (found == view.resources().volumes().end() || found->second.removed) {
    return absl::NotFoundError(absl::StrCat("there is no volume ", name,
                                            " that can move; `kvctl volume ls` lists the volumes. ",
                                            "Shared storage, the volumes of global services and "
                                            "volumes that no service has used do not move"));
  }
  const model::Volume& record = found->second;
  if (move->from && move->from != record.host) {
    return CannotMove(name, " is on ", record.host, ", and the other volumes are on ", *move->from,
                      "; move them separately");
  }
  if (record.mirror) return CannotMove(name, " has a second copy, and moves only with its mirror");
  if (model::FindMoveOf(view, name))
    return CannotMove(name, " is moving already; `kvctl volume moves` shows the progress");
  if (model::IsMissing(view, name, record))
    return CannotMove(record.host, " no longer has the data of ", name);
  move->from = record.host;
  move->volumes[name] = MovedTo(record, move->to, move->requested);
  return absl::OkStatus();
}

// Naming a path also names the paths below it, and the other slots' records of the same path.
absl::Status NameHostPaths(model::Move* move) {
  for (auto& [name, volume] : move->volumes) {
    if (volume.next.kind != model::DataKind::kHostPath) continue;
    volume.named = absl::c_any_of(move->volumes, [&inner = volume.next](const auto& other) {
      return other.second.named && other.second.next.kind == inner.kind &&
             model::IsAtOrBelow(inner.path, other.second.next.path);
    });
    if (volume.named) continue;
    return CannotMove("the host path ", volume.next.path,
                      " moves only if you name it, as in `kvctl volume move ", name, " HOST`");
  }
  return absl::OkStatus();
}

// Returns the options from the owner's latest release that has the volume.
model::VolumeSpec DeclaredSpecOf(const model::ClusterView& view, const std::string& name,
                                 const model::AppId& owner) {
  model::VolumeSpec spec;
  const auto app = view.apps().find(owner);
  if (app == view.apps().end()) return spec;
  for (const auto& [number, release] : app->second.releases) {
    const auto found = release.application.volumes.find(name);
    if (found != release.application.volumes.end()) spec = found->second;
  }
  return spec;
}

// The agents would refuse these volumes, and with them all others of the move. They also decide on
// a volume that the user has named, because only they know its actual options.
absl::Status CheckDrivers(const model::ClusterView& view, const model::Move& move) {
  for (const auto& [name, volume] : move.volumes) {
    if (volume.named) continue;
    const model::VolumeSpec spec = DeclaredSpecOf(view, name, volume.next.owner.app());
    if (!spec.driver.empty() && spec.driver != "local")
      return CannotMove(name, " belongs to the volume plugin ", spec.driver, ", and does not move");
    const auto device = spec.driver_opts.find("device");
    if (device == spec.driver_opts.end() || !device->second.starts_with('/')) continue;
    return CannotMove(name, " mounts ", device->second, "; a device does not move, and a host ",
                      "path moves only if you name it, as in `kvctl volume move ", name, " HOST`");
  }
  return absl::OkStatus();
}

absl::Status CheckTarget(const model::ClusterView& view, const model::Move& move) {
  if (absl::Status status = CheckMovingHost(view, move.to); !status.ok()) return status;
  const model::HostView& host = view.hosts().at(move.to);
  if (host.settings.availability != model::Availability::kActive)
    return CannotMove(move.to, " is cordoned or drained; run `kvctl node uncordon ", move.to, "`");
  for (const auto& [name, volume] : move.volumes) {
    // The agent checks that a host path is empty.
    if (volume.next.kind == model::DataKind::kHostPath || !host.info->HasVolume(name)) continue;
    return CannotMove(move.to, " has another copy of ", name,
                      ", which a move never overwrites; remove it with `kvctl volume rm ", name,
                      " --host ", move.to, "`");
  }
  for (const model::SlotId& slot : move.slots) {
    const model::ServiceSpec* const spec = DesiredSpecOf(view, slot);
    if (spec == nullptr) continue;
    const std::string why = IneligibleBecause(move.to, host, ServiceOf(slot.service.name, *spec));
    if (!why.empty())
      return CannotMove(slot.ToString(), " cannot run on ", move.to, ", which ", why);
  }
  for (const Service& service : IdleUsersOf(view, move)) {
    const std::string why = IneligibleBecause(move.to, host, service);
    if (!why.empty()) return CannotMove(service.name, " cannot run on ", move.to, ", which ", why);
  }
  return absl::OkStatus();
}

// Returns the slots whose containers were running.
std::set<model::SlotId> AssumeSwitch(const model::Move& move, model::ClusterView* view) {
  Transaction change;
  std::set<model::SlotId> running;
  for (const auto* const entry : view->TasksOn(move.from.value_or(move.to))) {
    const auto& [id, task] = *entry;
    if (!task.allocation || !model::IsMovedBy(move, *task.allocation)) continue;
    if (task.status && task.status->running && !task.allocation->is_job())
      running.insert(task.allocation->slot);
    change.writes.insert(change.writes.end(), {{AllocationKey(id)}, {TaskStatusKey(id)}});
  }
  model::HostInfo info = view->hosts().at(move.to).info.value_or(model::HostInfo());
  for (const auto& [name, volume] : move.volumes) {
    change.writes.push_back({model::VolumeKey(name), ToJson(volume.next)});
    info.volumes.push_back(name);
  }
  change.writes.push_back({model::InfoKey(move.to), ToJson(info)});
  ApplyAction({std::move(change), Cause::kVolumeMoves}, view->revision() + 1, view);
  return running;
}

absl::Status CheckPlaced(const model::ClusterView& view, const model::SlotId& slot,
                         const std::string& to) {
  const bool is_placed = absl::c_any_of(view.TasksOf(slot.app()), [&slot](const auto* entry) {
    return entry->second.allocation && entry->second.allocation->slot == slot;
  });
  if (is_placed) return absl::OkStatus();
  std::string reason = "the desired state of its application does not include it";
  const auto app = view.apps().find(slot.app());
  if (app != view.apps().end() && app->second.status) {
    for (const model::Waiting& waiting : app->second.status->waiting) {
      if (waiting.service == slot.service.name && waiting.slot == slot.number)
        reason = waiting.reason;
    }
  }
  return CannotMove(slot.ToString(), " would not start on ", to, ": ", reason);
}

}  // namespace

std::string NewMoveId(const model::Move& move) {
  KEELSON_CHECK(!move.volumes.empty(), "a move has a volume");
  return absl::StrCat(move.requested, "-",
                      absl::Hex(Crc32c(move.volumes.begin()->first), absl::kZeroPad8));
}

model::MovedVolume MovedTo(const model::Volume& record, const std::string& to, model::Millis now) {
  model::Volume next{.host = to,
                     .owner = record.owner,
                     .kind = record.kind,
                     .generation = std::max(now, record.generation + 1),
                     .copied = true,
                     .hostnames = record.hostnames};
  // A directory that was used in place becomes an ordinary one.
  if (record.kind != model::DataKind::kProjectDirectory) next.path = record.path;
  return {.next = std::move(next), .replaces = record.generation};
}

absl::StatusOr<model::Move> GatherMove(const model::ClusterView& view,
                                       const std::set<std::string>& names, Named named,
                                       model::Millis now) {
  KEELSON_CHECK(!names.empty(), "a move has a volume");
  model::Move move{.requested = now, .since = now};
  for (std::set<std::string> more = names; !more.empty(); more = AddUsers(view, &move)) {
    for (const std::string& name : more) {
      if (absl::Status status = AddToMove(view, name, &move); !status.ok()) return status;
      move.volumes[name].named = named == Named::kByUser && names.contains(name);
    }
    if (move.volumes.size() > model::Move::kMaxVolumes)
      return CannotMove("at most ", model::Move::kMaxVolumes, " volumes can move together");
  }
  if (absl::Status status = NameHostPaths(&move); !status.ok()) return status;
  if (absl::Status status = CheckDrivers(view, move); !status.ok()) return status;
  if (absl::Status status = CheckMovingHost(view, *move.from); !status.ok()) return status;
  return move;
}

absl::StatusOr<model::Move> AimMove(const model::ClusterView& view, model::Move move,
                                    const std::string& to) {
  move.to = to;
  for (auto& [name, volume] : move.volumes) volume.next.host = to;
  if (absl::Status status = CheckTarget(view, move); !status.ok()) return status;
  if (const auto after = ForecastMove(view, move, move.requested); !after.ok())
    return after.status();
  return move;
}

absl::StatusOr<model::ClusterView> ForecastMove(model::ClusterView view, const model::Move& move,
                                                model::Millis now) {
  const auto others = view.records().Of<model::Move>();
  for (const auto& [id, other] : others) {
    if (!other.holds_slots() || !view.IsLive(other.to)) continue;
    AssumeSwitch(other, &view);
    view.Apply(model::KeyFor<model::Move>(id), nullptr, view.revision() + 1).IgnoreError();
    view = Forecast(std::move(view), now);
  }
  const std::set<model::SlotId> running = AssumeSwitch(move, &view);
  view = Forecast(std::move(view), now);
  for (const model::SlotId& slot : running) {
    if (absl::Status status = CheckPlaced(view, slot, move.to); !status.ok()) return status;
  }
  return view;
}

}  // namespace keelson::schedule
