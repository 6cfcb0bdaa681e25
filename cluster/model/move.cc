#include "cluster/model/move.h"

#include <span>

#include "absl/algorithm/container.h"
#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(Move::Kind /*kind*/) {
  static constexpr std::string_view kNames[] = {"copy", "restore", "convert"};
  return kNames;
}

std::span<const std::string_view> NamesOf(Move::Phase /*phase*/) {
  static constexpr std::string_view kNames[] = {"copying",  "stopping", "switched",
                                                "starting", "done",     "undone"};
  return kNames;
}

std::string_view NameOf(Move::Kind kind) { return NamesOf(kind)[static_cast<size_t>(kind)]; }
std::string_view NameOf(Move::Phase phase) { return NamesOf(phase)[static_cast<size_t>(phase)]; }

void Describe(Fields<MovedVolume>& field) {
  field("next", &MovedVolume::next, kRequired);
  field("replaces", &MovedVolume::replaces, kRequired);
  field("named", &MovedVolume::named);
}

void Describe(Fields<MovedImage>& field) {
  field("image", &MovedImage::image, kRequired);
  field("platform", &MovedImage::platform);
}

void Describe(Fields<Move>& field) {
  field("kind", &Move::kind, kRequired);
  field("from", &Move::from);
  field("to", &Move::to, kRequired);
  field("volumes", &Move::volumes, kRequired);
  field("slots", &Move::slots);
  field("images", &Move::images);
  field("bandwidth", &Move::bandwidth);
  field("parameters", &Move::parameters);
  field("keep_old", &Move::keep_old);
  field("cancelled", &Move::cancelled);
  field("requested", &Move::requested);
  field("phase", &Move::phase, kRequired);
  field("since", &Move::since);
  field("round", &Move::round);
  field("stopped", &Move::stopped);
  field("error", &Move::error);
}

void Describe(Fields<MoveReport>& field) {
  field("sealed", &MoveReport::sealed);
  field("prepared", &MoveReport::prepared);
  field("complete", &MoveReport::complete);
  field("committed", &MoveReport::committed);
  field("bytes", &MoveReport::bytes);
  field("total", &MoveReport::total);
  field("error", &MoveReport::error);
}

std::string ToJson(const Move& move) { return EncodeText(move); }
std::string ToJson(const MoveReport& report) { return EncodeText(report); }

std::set<AppId> Move::apps() const {
  std::set<AppId> all;
  for (const SlotId& slot : slots) all.insert(slot.app());
  for (const auto& [name, volume] : volumes) all.insert(volume.next.owner.app());
  return all;
}

std::optional<std::string> FindMoveOf(const ClusterView& view, const std::string& volume) {
  for (const auto& [id, move] : view.records().Of<Move>()) {
    if (!move.volumes.contains(volume)) continue;
    if (!move.is_finished()) return id.name;
    for (const std::string& host : {move.from.value_or(move.to), move.to}) {
      const auto* const report = view.records().Find<MoveReport>({id.name, host});
      if (view.IsLive(host) && report != nullptr) return id.name;
    }
  }
  return std::nullopt;
}

bool IsIncoming(const ClusterView& view, const std::string& volume, const std::string& host) {
  return absl::c_any_of(view.records().Of<Move>(), [&](const auto& entry) {
    const Move& move = entry.second;
    return move.to == host && move.from != host && !move.has_switched() &&
           move.volumes.contains(volume) &&
           view.records().Find<MoveReport>({entry.first.name, host}) != nullptr;
  });
}

std::optional<Volume> NewestVolume(const ClusterView& view, const std::string& name) {
  std::optional<Volume> newest;
  const auto consider = [&](const std::map<std::string, Volume>& volumes) {
    const auto found = volumes.find(name);
    if (found == volumes.end() || found->second.owner.is_global() || found->second.proposed) return;
    if (!newest || found->second.IsNewerThan(*newest)) newest = found->second;
  };
  consider(view.resources().volumes());
  for (const auto& [host_name, host] : view.hosts()) {
    if (host.info) consider(host.info->volume_records);
  }
  return newest;
}

bool HasSwitched(const ClusterView& view, const Move& move) {
  return move.has_switched() || absl::c_any_of(move.volumes, [&view](const auto& volume) {
           return volume.second.IsNext(NewestVolume(view, volume.first));
         });
}

bool NeedsSource(const ClusterView& view, const Move& move) {
  return move.from && (move.kind != Move::Kind::kRestore || view.IsLive(*move.from));
}

bool HasEnded(const TaskStatus& status) {
  return status.phase == Phase::kComplete || status.phase == Phase::kFailed;
}

std::optional<ServiceId> FindJobOn(const ClusterView& view, const Move& move) {
  if (!NeedsSource(view, move)) return std::nullopt;
  for (const auto* const entry : view.TasksOn(*move.from)) {
    const Task& task = entry->second;
    if (!task.allocation || !task.allocation->is_job()) continue;
    if (IsMovedBy(move, *task.allocation) && !(task.status && HasEnded(*task.status)))
      return task.allocation->slot.service;
  }
  return std::nullopt;
}

bool IsMovedBy(const Move& move, const Allocation& allocation) {
  if (allocation.slot.is_global()) return false;
  return move.slots.contains(allocation.slot) ||
         absl::c_any_of(DataOf(allocation), [&move](const DataMount& mount) {
           return move.volumes.contains(mount.name);
         });
}

}  // namespace keelson::model
