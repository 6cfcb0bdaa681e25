#include "cluster/schedule/volumes.h"

#include <algorithm>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/model/inventory.h"
#include "cluster/model/mirror.h"
#include "cluster/model/restore_marks.h"
#include "cluster/schedule/eligible.h"
#include "cluster/schedule/mutants.h"

namespace keelson::schedule {
namespace {

using model::Volume;

std::string MissingText(const model::ClusterView& view, const std::string& name,
                        const std::string& host) {
  return absl::StrCat(
      "the data of ", name, " was on ", host,
      view.hosts().contains(host) ? ", which no longer has it" : ", which has left the cluster",
      model::IsFenced(view, host) ? "; admit it again with `kvctl node add`, "
                                  : "; bring it back, ",
      "restore a backup with `kvctl volume restore`, or start empty with `kvctl "
      "up --new-volume ",
      name, "`");
}

// An older agent reports only the volumes of compose projects.
bool AllHostsListTheirVolumes(const model::ClusterView& view) {
  return absl::c_all_of(view.hosts(), [](const auto& host) {
    return !host.second.info || !host.second.info->engine || host.second.info->other_volumes;
  });
}

// The host of the valid copy sees the containers, so its host names override those of the record.
std::optional<Action> AmendHostnames(const std::string& name, const Volume& record,
                                     const model::ClusterView& view) {
  const auto host = view.hosts().find(record.host);
  if (record.removed || host == view.hosts().end() || !host->second.info) return std::nullopt;
  const std::map<std::string, Volume>& reports = host->second.info->volume_records;
  const auto report = reports.find(name);
  if (report == reports.end() || report->second.generation != record.generation)
    return std::nullopt;
  Volume amended = record;
  for (const auto& [slot, hostname] : report->second.hostnames) amended.hostnames[slot] = hostname;
  if (amended == record) return std::nullopt;
  // A move or an admin may replace the record at the same time.
  const std::string key = model::VolumeKey(name);
  return Action{Transaction{{{key, view.RevisionOf(key)}}, {{key, ToJson(amended)}}},
                Cause::kVolumeReported};
}

// Whether a completed task may have to run again once the removed volume starts empty.
bool MayNeedRerun(const std::string& name, const Volume& volume, const model::ClusterView& view) {
  const auto app = view.apps().find(volume.owner.app());
  if (app == view.apps().end()) return false;
  const model::ApplicationSpec* const application = app->second.application();
  if (application == nullptr || !application->volumes.contains(name)) return false;
  return absl::c_any_of(view.TasksOf(app->first), [](const auto* entry) {
    const model::Task& task = entry->second;
    return task.allocation && task.status && task.status->phase == model::Phase::kComplete;
  });
}

// No host lists the volumes of a mirror while it moves, so an outdated copy may be among them.
bool MayBeInOtherMirror(const Volume& volume, const model::ClusterView& view) {
  return absl::c_any_of(view.records().Of<model::Mirror>(), [&volume](const auto& mirror) {
    return mirror.second.app == volume.owner.app() && mirror.first.name != volume.mirror;
  });
}

}  // namespace

std::optional<Action> ReconcileVolumeRecord(const std::string& name, const model::ClusterView& view,
                                            const VolumeIndex& index) {
  if (view.resources().unreadable_volumes().contains(name)) return std::nullopt;
  const std::optional<Volume> newest = index.Reported(name);
  const auto record = view.resources().volumes().find(name);
  const bool is_recorded = record != view.resources().volumes().end();
  if (!newest) return std::nullopt;
  // The record of a removed volume stays as long as it keeps an outdated copy or report from use.
  // It also stays for LosesResult, because a stopped service may start much later.
  if (newest->removed && !index.IsRemembered(name)) {
    if (!is_recorded) return std::nullopt;
    if (!MayNeedRerun(name, *newest, view) && !MayBeInOtherMirror(*newest, view))
      return Action{DeleteVolume{name}, Cause::kVolumeReported};
  }
  if (is_recorded && !newest->IsNewerThan(record->second))
    return AmendHostnames(name, record->second, view);
  return Action{PutVolume{name, *newest}, Cause::kVolumeReported};
}

std::vector<model::DataMount> DataOfSlot(const ServicePlan& plan, const model::SlotId& slot,
                                         const VolumeIndex& index) {
  const model::ServiceSpec& spec = *plan.service.spec;
  std::vector<model::DataMount> data = model::DataOf(slot, spec, plan.volumes);
  for (const std::string& target : index.AnonymousTargetsOf(slot)) {
    auto mount = model::ImageVolumeOf(slot, spec, target);
    if (mount && !kMutantImageVolumesTieNothing) data.push_back(*std::move(mount));
  }
  return data;
}

// Copies that agents have adopted on several hosts stay in use until their containers are replaced.
bool HasAbandonedCopy(const model::Allocation& allocation,
                      const std::vector<model::DataMount>& data, const VolumeIndex& index) {
  return absl::c_any_of(data, [&](const model::DataMount& mount) {
    const std::optional<Volume> newest = index.Newest(mount.name);
    if (!newest || newest->adopted || newest->removed || newest->host == allocation.host)
      return false;
    // The index leaves out the new volumes of a container that its host has refused.
    const auto permission = allocation.new_volumes.find(mount.name);
    return permission == allocation.new_volumes.end() ||
           !permission->second.IsPendingAfter(newest->generation);
  });
}

VolumeNeeds::Need VolumeNeeds::NeedOf(const model::DataMount& mount) const {
  Need need{.mount = mount, .outdated = index_.HostsWithCopy(mount.name)};
  std::erase_if(need.outdated,
                [&](const std::string& host) { return index_.IsGlobalCopy(mount.name, host); });
  const std::optional<Volume> newest = index_.Newest(mount.name);
  if (newest) need.generation = newest->generation;
  if (newest && !newest->removed) {
    need.reported = index_.Reported(mount.name).value_or(Volume()).generation;
    need.hosts = {newest->host};
    need.pending = need.generation > need.reported;
    if (!need.pending && model::IsMissing(view_, mount.name, *newest)) {
      need.problem = MissingText(view_, mount.name, newest->host);
    }
  } else if (newest) {
    // A user may have moved the data, or restored it, by hand.
    for (const std::string& host : need.outdated) {
      if (!index_.HasUsedCopy(mount.name, host)) need.hosts.insert(host);
    }
  }
  const auto requested = requested_.find(mount.name);
  need.may_abandon = requested != requested_.end() &&
                     (requested->second == need.generation || kMutantNewVolumeSticks);
  if (view_.resources().unreadable_volumes().contains(mount.name)) {
    need.problem = std::string(view_.unreadable().at(model::VolumeKey(mount.name)).message());
    need.may_abandon = false;
  }
  return need;
}

// For data that no agent has reported in use: that of an earlier version, of Compose, or of a user.
void VolumeNeeds::FindCopies(const Service& service, Need& need) const {
  const std::string& name = need.mount.name;
  for (const auto& [task, slot] : index_.UsersOf(name)) need.hosts.insert(task.host);
  if (!need.hosts.empty()) return;
  need.hosts = index_.HostsWithCopy(name);
  std::vector<std::string> rivals;
  for (const std::string& host : need.outdated) {
    const model::HostView& view = view_.hosts().at(host);
    const bool of_project =
        view.info->other_volumes && absl::c_linear_search(view.info->volumes, name);
    if (of_project && MeetsAll(host, view, service.constraints)) rivals.push_back(host);
  }
  if (rivals.size() > 1) {
    need.problem = absl::StrCat(
        "the hosts ", absl::StrJoin(rivals, ", "), " each have a volume ", name,
        ", and none is known to be the current one; remove the others with `kvctl volume rm ", name,
        " --host HOST`, or choose a host with a placement constraint");
  } else if (need.hosts.empty() && need.mount.external && AllHostsListTheirVolumes(view_)) {
    need.problem = absl::StrCat("no host has the external volume ", name,
                                "; create it on a host with `docker volume create ", name, "`");
    need.may_abandon = false;
  }
}

bool VolumeNeeds::HasOtherUser(const std::string& name, const model::SlotId& slot) const {
  return absl::c_any_of(index_.UsersOf(name), [&](const auto& user) {
    const auto host = view_.hosts().find(user.first.host);
    return user.second != slot && host != view_.hosts().end() && host->second.live &&
           !host->second.drained();
  });
}

void VolumeNeeds::Add(const model::DataMount& mount, const model::SlotId& slot,
                      const Service& service) {
  Need need = NeedOf(mount);
  const bool is_unknown = need.generation == 0 || (need.hosts.empty() && mount.external);
  if (is_unknown && !need.problem) FindCopies(service, need);
  // Two services that cannot share a host would otherwise take the volume from each other for ever.
  if (mount.ephemeral && !HasOtherUser(mount.name, slot)) need.may_abandon = true;
  // Only its owner may declare the data outdated.
  const std::optional<Volume> recorded = index_.Reported(mount.name);
  if (recorded && recorded->owner.app() != slot.app())
    need.may_abandon = need.mount.ephemeral = false;
  needs_.push_back(std::move(need));
}

void VolumeNeeds::AddSharedPath(const std::string& name) {
  needs_.push_back(NeedOf({.name = name, .kind = model::DataKind::kHostPath}));
  needs_.back().is_mounted = false;
}

bool VolumeNeeds::CanAbandon() const {
  return absl::c_any_of(needs_, [](const Need& need) { return need.may_abandon; });
}

std::optional<std::string> VolumeNeeds::Problem(Mode mode) const {
  for (const Need& need : needs_) {
    if (need.problem && (mode == Mode::kKeep || !need.may_abandon)) return need.problem;
  }
  return std::nullopt;
}

std::vector<Tie> VolumeNeeds::Ties(Mode mode) const {
  std::vector<Tie> ties;
  for (const Need& need : needs_) {
    const std::string& name = need.mount.name;
    if (!need.hosts.empty() && (mode == Mode::kKeep || !need.may_abandon)) {
      ties.push_back({Tie::Kind::kOnly, need.hosts,
                      absl::StrCat("does not have the data of ", name, ", which is on ",
                                   absl::StrJoin(need.hosts, ", "))});
    } else if (need.mount.external && need.may_abandon) {
      ties.push_back({Tie::Kind::kOnly, need.outdated,
                      absl::StrCat("does not have the external volume ", name)});
    } else if (!need.mount.ephemeral) {
      // An agent deletes the outdated copy of an ephemeral volume. Any other is left to the user.
      Tie tie{Tie::Kind::kExcept, need.outdated,
              absl::StrCat("has an outdated copy of ", name, ", which `kvctl volume rm ", name,
                           " --host HOST` removes")};
      for (const std::string& host : need.hosts) {
        if (!need.problem) tie.hosts.erase(host);
      }
      ties.push_back(std::move(tie));
    }
  }
  return ties;
}

std::map<std::string, model::NewVolume> VolumeNeeds::NewVolumesOn(const std::string& host,
                                                                  model::Millis now) const {
  std::map<std::string, model::NewVolume> volumes;
  for (const Need& need : needs_) {
    if (!need.is_mounted) continue;
    if (!need.hosts.contains(host) || need.problem) {
      volumes[need.mount.name] = {std::max(now, need.generation + 1), need.generation};
    } else if (need.pending) {
      volumes[need.mount.name] = {need.generation, need.reported};
    }
  }
  return volumes;
}

}  // namespace keelson::schedule
