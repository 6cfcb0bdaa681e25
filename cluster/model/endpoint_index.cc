#include "cluster/model/endpoint_index.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "cluster/model/codec.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/registry_records.h"

namespace keelson::model {
namespace {

constexpr char kPublishedGroup[] = "_published";

std::string GroupNamed(const std::string& name) {
  return absl::StrCat(kIndexKeys, absl::StrReplaceAll(name, {{"/", "_"}}), "/");
}

}  // namespace

void Describe(Fields<IndexState>& field) { field("cluster", &IndexState::cluster); }

void Describe(Fields<IndexEntry>& field) {
  field("endpoint", &IndexEntry::endpoint);
  field("status", &IndexEntry::status);
}

bool HasUsableIndex(const ClusterView& view, uint64_t cluster) {
  const auto* const state = view.records().Find<IndexState>({});
  if (state == nullptr || state->cluster != absl::StrCat(cluster)) return false;
  const auto leader = view.hosts().find(view.scheduler().value_or(""));
  return leader == view.hosts().end() || !leader->second.info ||
         leader->second.info->features.contains(kRegistryFeature);
}

bool ConcernsAllHosts(const ServiceSpec& spec) {
  const auto is_published = [](const PortSpec& port) { return PublishedOf(port).has_value(); };
  return !spec.routes.empty() || spec.listing.name || absl::c_any_of(spec.ports, is_published);
}

IndexGroups GroupsOfTask(const Task& task) {
  const Allocation* const allocation = task.allocation ? &*task.allocation : task.former.get();
  if (allocation == nullptr) return {};
  const ServiceSpec& spec = *allocation->spec;
  IndexGroups groups;
  for (const auto& [name, attachment] : spec.networks) groups.insert(GroupNamed(name));
  if (ConcernsAllHosts(spec)) groups.insert(GroupNamed(kPublishedGroup));
  return groups;
}

IndexGroups GroupsOfHost(const ClusterView& view, const std::string& host) {
  IndexGroups groups = {GroupNamed(kPublishedGroup)};
  for (const auto* const entry : view.TasksOn(host)) groups.merge(GroupsOfTask(entry->second));
  if (const auto* const report = view.records().Find<ForeignReport>({.scope = host})) {
    for (const Guest& guest : report->guests) groups.insert(GroupNamed(guest.network));
  }
  return groups;
}

std::string IndexKey(const std::string& group, const TaskId& task) {
  return absl::StrCat(group, task.host, "/", task.allocation.str());
}

std::optional<TaskId> TaskOfIndexKey(const std::string& key) {
  const std::vector<std::string> parts = absl::StrSplit(key.substr(sizeof kIndexKeys - 1), '/');
  if (parts.size() != 3) return std::nullopt;
  return TaskId{parts[1], AllocationId(parts[2])};
}

IndexEntry IndexEntryOf(const Task& task) {
  IndexEntry entry;
  if (task.allocation) entry.endpoint = ToJson(Endpoint(*task.allocation));
  if (!task.status) return entry;
  // These fields change often, and no other host reads them.
  TaskStatus status = *task.status;
  status.memory = 0;
  status.cpus = 0;
  status.message.clear();
  entry.status = ToJson(status);
  return entry;
}

}  // namespace keelson::model
