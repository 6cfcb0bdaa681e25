#include "cluster/discovery/index_reads.h"

#include "absl/algorithm/container.h"
#include "cluster/agent/files/needed_images.h"
#include "cluster/model/codec.h"
#include "cluster/model/registry_records.h"

namespace keelson::discovery {
namespace {

std::optional<std::set<std::string>> HostsThatCall(const model::ClusterView& view,
                                                   const model::Task& task) {
  const model::ServiceSpec& spec = *(task.allocation ? *task.allocation : *task.former).spec;
  if (ConcernsAllHosts(spec)) return std::nullopt;
  std::set<std::string> hosts;
  const auto is_shared = [&spec](const auto& network) {
    return spec.networks.contains(network.first);
  };
  for (const auto& [id, other] : view.tasks()) {
    if (other.allocation && absl::c_any_of(other.allocation->spec->networks, is_shared))
      hosts.insert(id.host);
  }
  for (const auto& [key, report] : view.records().Of<model::ForeignReport>()) {
    for (const model::Guest& guest : report.guests) {
      if (spec.networks.contains(guest.network)) hosts.insert(key.scope);
    }
  }
  return hosts;
}

bool ShowsReady(const client::KeyValue& pair) {
  const auto entry = model::DecodeText<model::IndexEntry>(pair.value);
  if (!entry.ok() || !entry->endpoint || !entry->status) return false;
  const auto status = model::ReadTaskStatus(
      *entry->status, std::get<model::TaskId>(*model::SubjectOfIndexKey(pair.key)));
  return status.ok() && status->ready();
}

}  // namespace

client::Future<Audience> AwaitUnready(const client::Client& client, const model::ClusterView& view,
                                      std::string host, std::string address,
                                      client::EventLoop::Instant deadline) {
  if (view.records().Find<model::IndexState>({}) == nullptr) co_return Audience{view.revision()};
  const client::EventLoop loop(client);
  Audience audience{.hosts = std::set<std::string>()};
  std::optional<std::string> key;
  for (const auto* const entry : view.TasksOn(host)) {
    const model::Task& task = entry->second;
    if (!task.status || task.status->address != address || GroupsOfTask(task).empty()) continue;
    key = IndexKey(*GroupsOfTask(task).rbegin(), entry->first);
    audience.hosts = HostsThatCall(view, task);
  }
  while (key && loop.Now() < deadline) {
    KEELSON_AWAIT_VALUE(found, client.kv().GetAsync(client::KeyRange::Key(*key)));
    if (found.kvs.empty()) break;
    audience.revision = found.kvs[0].mod_revision;
    if (!ShowsReady(found.kvs[0])) break;
    KEELSON_AWAIT(loop.Sleep(absl::Milliseconds(20)));
  }
  co_return audience;
}

client::Future<std::set<std::string>> ImagesToKeep(const client::Client& client,
                                                   const agent::ViewCache& cache) {
  absl::StatusOr<std::set<std::string>> images = std::set<std::string>();
  bool lacks_releases = cache.is_narrow();
  if (!lacks_releases && cache.view().apps().empty()) {
    // Either the cluster has no application, or this host may not read any.
    const client::KeyRange desired =
        client::KeyRange::Glob(model::DesiredStateKey(model::AppId("*")));
    const client::GetOptions count{.count_only = true};
    KEELSON_AWAIT_RESULT(apps, client.kv().GetAsync(desired, count));
    lacks_releases = !apps.ok() || apps->count > 0;
  }
  if (lacks_releases) {
    KEELSON_AWAIT_VALUE(list, client.kv().GetAsync(client::KeyRange::Key(model::kIndexedImages)));
    images = model::DecodeText<std::set<std::string>>(list.kvs.empty() ? "" : list.kvs[0].value);
  }
  auto own = cache.is_complete() ? agent::NeededImages(cache.view()) : std::nullopt;
  if (!own) co_return absl::UnavailableError("the view is incomplete");
  if (images.ok()) images->merge(*own);
  co_return images;
}

}  // namespace keelson::discovery
