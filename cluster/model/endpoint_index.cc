#include "cluster/model/endpoint_index.h"

#include "absl/algorithm/container.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "cluster/model/codec.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/registry_records.h"
#include "cluster/model/task_output.h"

namespace keelson::model {
namespace {

std::string PublishedGroup() { return absl::StrCat(kIndexKeys, "_published/"); }

// The index's own names begin with a single underscore.
std::string GroupNamed(const std::string& name) {
  return absl::StrCat(kIndexKeys, name.find_first_of("_/") == 0 ? "_" : "",
                      absl::StrReplaceAll(name, {{"/", "_"}}), "/");
}

}  // namespace

void Describe(Fields<IndexState>& field) {
  field("cluster", &IndexState::cluster);
  field("fence", &IndexState::fence);
}

void Describe(Fields<IndexEntry>& field) {
  field("endpoint", &IndexEntry::endpoint);
  field("status", &IndexEntry::status);
}

IndexHealth IndexHealthOf(const ClusterView& view, uint64_t cluster) {
  const auto* const state = view.records().Find<IndexState>({});
  if (state == nullptr || state->cluster != absl::StrCat(cluster) || !state->fence)
    return IndexHealth::kUnusable;
  if (!view.scheduler()) return IndexHealth::kLeaderless;
  return state->fence == view.RevisionOf(cluster_keys::kScheduler) ? IndexHealth::kCurrent
                                                                   : IndexHealth::kBehind;
}

HostInfo SummaryOf(const HostView& host) {
  const HostInfo& info = *host.info;
  HostInfo summary{.address = info.address,
                   .port = info.port,
                   .subnet = info.subnet,
                   .engine = info.engine,
                   .mtu = info.mtu,
                   .vxlan_port = info.vxlan_port,
                   .range = info.range,
                   .occupied_subnets = info.occupied_subnets,
                   .reporting_since = info.reporting_since,
                   .unregistered_hosts = info.unregistered_hosts,
                   .conditions = {.isolation = host.isolation},
                   .probe_address = info.probe_address};
  // Other hosts recognize an older agent by the absence of this list.
  if (info.other_volumes) summary.other_volumes.emplace();
  // No other record names the application that owns such a volume.
  for (const auto& [name, volume] : info.volume_records) {
    if (volume.owner.is_global()) summary.volume_records.emplace(name, volume);
  }
  return summary;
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
  if (ConcernsAllHosts(spec)) groups.insert(PublishedGroup());
  return groups;
}

IndexGroups GroupsOfAddress(const ServiceAddress& address) {
  IndexGroups groups;
  for (const auto& [name, aliases] : address.networks) groups.insert(GroupNamed(name));
  return groups;
}

IndexGroups GroupsOfHost(const ClusterView& view, const std::string& host) {
  IndexGroups groups = {PublishedGroup()};
  for (const auto* const entry : view.TasksOn(host)) groups.merge(GroupsOfTask(entry->second));
  if (const auto* const report = view.records().Find<ForeignReport>({.scope = host})) {
    for (const Guest& guest : report->guests) groups.insert(GroupNamed(guest.network));
  }
  return groups;
}

std::string IndexKey(const std::string& group, const IndexSubject& subject) {
  if (const auto* const task = std::get_if<TaskId>(&subject))
    return absl::StrCat(group, task->host, "/", task->allocation.str());
  return absl::StrCat(group, std::get<AddressNumber>(subject));
}

std::optional<IndexSubject> SubjectOfIndexKey(const std::string& key) {
  const std::vector<std::string> parts = absl::StrSplit(key.substr(sizeof kIndexKeys - 1), '/');
  if (parts.size() == 3) return TaskId{parts[1], AllocationId(parts[2])};
  AddressNumber number = 0;
  if (parts.size() == 2 && absl::SimpleAtoi(parts[1], &number)) return number;
  return std::nullopt;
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
  TakeOutput(&status);
  entry.status = ToJson(status);
  return entry;
}

}  // namespace keelson::model
