#include "cluster/schedule/volume_index.h"

#include <utility>

#include "absl/algorithm/container.h"

namespace keelson::schedule {

using model::Volume;

void VolumeIndex::Refresh() {
  std::set<std::string> hosts;
  std::set<std::string> records;
  std::set<model::TaskId> tasks = std::exchange(added_, {});
  const bool complete = view_.changes().Read(&mark_, [&](const model::ChangeLog::Entry& entry) {
    using Log = model::ChangeLog;
    if (const auto* const host = std::get_if<Log::HostName>(&entry)) hosts.insert(host->name);
    if (const auto* const one = std::get_if<Log::VolumeName>(&entry)) records.insert(one->name);
    if (const auto* const task = std::get_if<model::TaskId>(&entry)) tasks.insert(*task);
  });
  if (!complete) return ReadAll();
  for (const std::string& name : records) Touch(name);
  for (const std::string& host : hosts) ReadHost(host);
  for (const model::TaskId& id : tasks) ReadTask(id);
}

void VolumeIndex::ReadAll() {
  ++version_;
  entries_.clear();
  of_host_.clear();
  of_task_.clear();
  for (const auto& [name, record] : view_.resources().volumes()) Touch(name);
  for (const auto& [name, host] : view_.hosts()) ReadHost(name);
  for (const auto& [id, task] : view_.tasks()) {
    if (task.allocation &&
        (!task.allocation->spec->mounts.empty() || !task.allocation->new_volumes.empty()))
      ReadTask(id);
  }
}

void VolumeIndex::Touch(const std::string& name) {
  ++version_;
  changed_.insert(name);
  const auto entry = entries_.try_emplace(name).first;
  const bool unused = entry->second.hosts.empty() && entry->second.uses.empty();
  if (unused && !view_.resources().volumes().contains(name)) entries_.erase(entry);
}

void VolumeIndex::ReadHost(const std::string& host) {
  for (const std::string& name : std::exchange(of_host_[host], {})) {
    entries_.at(name).hosts.erase(host);
    Touch(name);
  }
  std::set<std::string> names;
  if (const model::HostInfo* const info = InfoOf(host)) {
    names.insert(info->volumes.begin(), info->volumes.end());
    if (info->other_volumes) names.insert(info->other_volumes->begin(), info->other_volumes->end());
    for (const auto& [name, volume] : info->volume_records) names.insert(name);
  }
  for (const std::string& name : names) {
    entries_[name].hosts.insert(host);
    Touch(name);
  }
  of_host_[host] = std::move(names);
}

void VolumeIndex::ReadTask(const model::TaskId& id) {
  if (const auto old = of_task_.extract(id)) {
    for (const std::string& name : old.mapped()) {
      entries_.at(name).uses.erase(id);
      Touch(name);
    }
  }
  const auto found = view_.tasks().find(id);
  if (found == view_.tasks().end() || !found->second.allocation) return;
  const std::optional<model::TaskStatus>& status = found->second.status;
  // A host that has refused to create the container has no data of it.
  if (!status || !status->refused() || !status->container.empty()) Count(*found->second.allocation);
}

void VolumeIndex::Add(const model::Allocation& allocation) {
  Count(allocation);
  if (of_task_.contains(allocation.task())) added_.insert(allocation.task());
}

void VolumeIndex::Count(const model::Allocation& allocation) {
  if (allocation.slot.is_global()) return;
  std::map<std::string, Use> uses;
  for (const auto& [name, permission] : allocation.new_volumes) {
    uses[name].permission = permission;
    uses[name].begins = Volume{.host = allocation.host,
                               .owner = allocation.slot,
                               .kind = model::DataKind::kAnonymousVolume,
                               .generation = permission.generation};
  }
  for (const model::DataMount& mount : model::DataOf(allocation)) {
    std::optional<Volume>& begins = uses[mount.name].begins;
    if (!begins) continue;
    begins->kind = mount.kind;
    begins->path = mount.path;
  }
  for (auto& [name, use] : uses) {
    use.slot = allocation.slot;
    entries_[name].uses[allocation.task()] = std::move(use);
    of_task_[allocation.task()].insert(name);
    Touch(name);
  }
}

std::set<std::string> VolumeIndex::TakeChanged() { return std::exchange(changed_, {}); }

const model::HostInfo* VolumeIndex::InfoOf(const std::string& host) const {
  const auto found = view_.hosts().find(host);
  return found != view_.hosts().end() && found->second.info ? &*found->second.info : nullptr;
}

const Volume* VolumeIndex::ReportOf(const std::string& name, const std::string& host) const {
  const model::HostInfo* const info = InfoOf(host);
  if (info == nullptr) return nullptr;
  const auto found = info->volume_records.find(name);
  return found != info->volume_records.end() ? &found->second : nullptr;
}

std::optional<Volume> VolumeIndex::Reported(const std::string& name) const {
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return std::nullopt;
  std::optional<Volume> newest;
  const auto& records = view_.resources().volumes();
  if (const auto record = records.find(name); record != records.end()) newest = record->second;
  for (const std::string& host : entry->second.hosts) {
    const Volume* const report = ReportOf(name, host);
    if (report == nullptr || report->owner.is_global() || report->proposed) continue;
    if (!newest || report->IsNewerThan(*newest)) newest = *report;
  }
  for (const std::string& host : entry->second.hosts) {
    const Volume* const report = ReportOf(name, host);
    if (report == nullptr || !report->proposed) continue;
    const bool follows = !newest || (report->IsNewerThan(*newest) &&
                                     (newest->removed || newest->generation <= *report->proposed));
    if (!follows) continue;
    newest = *report;
    newest->proposed.reset();
    break;
  }
  return newest;
}

std::optional<Volume> VolumeIndex::Newest(const std::string& name) const {
  std::optional<Volume> newest = Reported(name);
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return newest;
  const int64_t reported = newest ? newest->generation : 0;
  for (const auto& [id, use] : entry->second.uses) {
    if (!use.begins || !use.permission.IsPendingAfter(reported)) continue;
    if (!newest || use.begins->IsNewerThan(*newest)) newest = use.begins;
  }
  return newest;
}

std::set<std::string> VolumeIndex::HostsWithCopy(const std::string& name) const {
  std::set<std::string> hosts;
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return hosts;
  for (const std::string& host : entry->second.hosts) {
    const model::HostInfo* const info = InfoOf(host);
    if (info != nullptr && info->HasVolume(name)) hosts.insert(host);
  }
  return hosts;
}

bool VolumeIndex::IsGlobalCopy(const std::string& name, const std::string& host) const {
  const Volume* const report = ReportOf(name, host);
  return report != nullptr && report->owner.is_global();
}

bool VolumeIndex::HasUsedCopy(const std::string& name, const std::string& host) const {
  const Volume* const report = ReportOf(name, host);
  return report != nullptr && !(report->removed && report->host == host);
}

bool VolumeIndex::IsRemembered(const std::string& name) const {
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return false;
  return !HostsWithCopy(name).empty() ||
         absl::c_any_of(entry->second.hosts, [&](const std::string& host) {
           const Volume* const report = ReportOf(name, host);
           return report != nullptr && !report->removed && !report->owner.is_global();
         });
}

std::map<model::TaskId, model::SlotId> VolumeIndex::UsersOf(const std::string& name) const {
  std::map<model::TaskId, model::SlotId> users;
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return users;
  for (const auto& [id, use] : entry->second.uses) users.emplace(id, use.slot);
  return users;
}

std::vector<std::string> VolumeIndex::NamesWith(const std::string& prefix) const {
  std::vector<std::string> names;
  for (auto at = entries_.lower_bound(prefix);
       at != entries_.end() && at->first.starts_with(prefix); ++at) {
    names.push_back(at->first);
  }
  return names;
}

std::vector<std::string> VolumeIndex::AnonymousTargetsOf(const model::SlotId& slot) const {
  std::vector<std::string> targets;
  if (entries_.empty()) return targets;
  for (const std::string& name : NamesWith(model::AnonymousVolumeName(slot, "/"))) {
    std::optional<Volume> volume = Reported(name);
    for (const std::string& host : entries_.at(name).hosts) {
      if (!volume && IsGlobalCopy(name, host)) volume = *ReportOf(name, host);
    }
    if (volume && volume->owner == slot && volume->kind == model::DataKind::kAnonymousVolume) {
      targets.push_back(volume->path);
    }
  }
  return targets;
}

// No other name contains a slash.
std::vector<std::string> VolumeIndex::HostPathsOf(const model::AppId& app) const {
  return NamesWith(app.str() + "/");
}

}  // namespace keelson::schedule
