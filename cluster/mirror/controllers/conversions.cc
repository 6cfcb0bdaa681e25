#include "cluster/mirror/controllers/conversions.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/mirror/controllers/placement.h"
#include "cluster/model/inventory.h"
#include "cluster/schedule/move_plan.h"

namespace keelson::mirror {
namespace {

constexpr char kRequestParameter[] = "request";

// Changes with each `kvctl up`.
std::string RequestOf(const model::AppView& app) {
  const auto release = app.releases.find(app.desired->release);
  return absl::StrCat(release != app.releases.end() ? release->second.at : 0, ".",
                      app.desired->attempt);
}

bool HasSettled(const model::AppView& app) {
  return app.status && app.status->step == model::RolloutStatus::Step::kReady &&
         app.status->release == app.desired->release && app.status->attempt == app.desired->attempt;
}

std::optional<std::string> ObstacleTo(const model::ClusterView& view,
                                      const Conversion& conversion) {
  const model::AppView& app = view.apps().at(conversion.app);
  if (!view.IsLive(conversion.host)) return conversion.host + " is lost";
  if (const auto problem = MirroringProblemOf(view, conversion.host))
    return absl::StrCat(conversion.host, " cannot mirror: ", *problem);
  // Only a service that becomes ready proves that the old copy can go.
  if (app.desired->stopped) return "the application is stopped";
  for (const auto& [id, move] : view.records().Of<model::Move>()) {
    const auto request = move.parameters.find(kRequestParameter);
    if (move.kind == model::Move::Kind::kConvert && move.phase == model::Move::Phase::kUndone &&
        move.volumes.contains(*conversion.volumes.begin()) && request != move.parameters.end() &&
        request->second == RequestOf(app) && !move.error.value_or("").ends_with(kClosedMirrorError))
      return move.error;
  }
  return std::nullopt;
}

// By host and present mirror.
using Groups = std::map<std::pair<std::string, std::optional<std::string>>, std::set<std::string>>;

Groups VolumesToConvert(const model::ClusterView& view, const model::AppId& app, int64_t count) {
  Groups groups;
  for (const model::Allocation& slot : DesiredSlotsOf(view, app)) {
    for (const model::DataMount& mount : AllDataOf(view, slot)) {
      const auto found = view.resources().volumes().find(mount.name);
      if (found == view.resources().volumes().end()) continue;
      const model::Volume& record = found->second;
      if (record.removed || record.owner.app() != app) continue;
      const bool is_wanted = count == 2 && GetsSecondCopy(mount, slot.volumes, &record);
      if (is_wanted != record.mirror.has_value())
        groups[{record.host, record.mirror}].insert(mount.name);
    }
  }
  return groups;
}

// Returns the mirror of the conversion, once the application and the mirror are ready for it.
std::optional<std::string> ReadyMirror(const model::ClusterView& view,
                                       const Conversion& conversion) {
  const model::AppView& app = view.apps().at(conversion.app);
  if (conversion.error || conversion.must_wait) return std::nullopt;
  const std::optional<std::string> name =
      conversion.into_mirror ? OpenMirrorOf(view, conversion.app, conversion.host)
                             : view.resources().volumes().at(*conversion.volumes.begin()).mirror;
  const model::Mirror* const mirror = name ? FindMirror(view, *name) : nullptr;
  if (mirror == nullptr || mirror->move_to) return std::nullopt;
  const model::MirrorReport* const report = FindMirrorReport(view, *name, conversion.host);
  if (report == nullptr || !report->mounted) return std::nullopt;
  const bool has_room = report->saved.filesystem_bytes >= app.desired->mirror_bytes.value_or(0);
  return has_room || !conversion.into_mirror ? name : std::nullopt;
}

}  // namespace

bool GetsSecondCopy(const model::DataMount& mount, const model::VolumeSpecs& volumes,
                    const model::Volume* record) {
  const bool is_in_place = record != nullptr && !record->removed &&
                           record->kind == model::DataKind::kProjectDirectory &&
                           !record->path.empty();
  return CanBeMirrored(mount, volumes) && !is_in_place;
}

std::vector<Conversion> PendingConversions(const model::ClusterView& view) {
  const auto is_moving = [&view](const std::string& name) {
    return FindMoveOf(view, name).has_value();
  };
  std::vector<Conversion> conversions;
  for (const auto& [id, app] : view.apps()) {
    if (!app.desired || !app.desired->copies || !app.unreadable.empty()) continue;
    for (const auto& [place, volumes] : VolumesToConvert(view, id, *app.desired->copies)) {
      Conversion conversion{id, place.first, !place.second, volumes};
      conversion.must_wait = !HasSettled(app) || absl::c_any_of(volumes, is_moving);
      conversion.error = ObstacleTo(view, conversion);
      conversions.push_back(std::move(conversion));
    }
  }
  return conversions;
}

std::map<std::string, model::Move> DecideConversions(const Situation& situation) {
  const model::ClusterView& view = situation.view;
  std::map<std::string, model::Move> moves;
  for (const Conversion& conversion : PendingConversions(view)) {
    const std::optional<std::string> mirror = ReadyMirror(view, conversion);
    if (!mirror || situation.awaits_hosts) continue;
    model::Move move{
        .kind = model::Move::Kind::kConvert, .from = conversion.host, .to = conversion.host};
    move.requested = move.since = situation.now;
    move.parameters = {{kMirrorParameter, *mirror},
                       {kRequestParameter, RequestOf(view.apps().at(conversion.app))}};
    for (const std::string& name : conversion.volumes) {
      if (move.volumes.size() == model::Move::kMaxVolumes) break;
      model::MovedVolume& moved = move.volumes[name] =
          schedule::MovedTo(view.resources().volumes().at(name), conversion.host, situation.now);
      moved.next.mirror = conversion.into_mirror ? mirror : std::nullopt;
    }
    schedule::AddUsers(view, &move);
    moves[schedule::NewMoveId(move)] = move;
  }
  return moves;
}

}  // namespace keelson::mirror
