#include "cluster/control/adapters/grpc_agents.h"

#include "absl/strings/str_cat.h"
#include "cluster/api/image_client.h"
#include "cluster/api/layer_client.h"
#include "cluster/api/log_client.h"
#include "cluster/api/port_client.h"
#include "cluster/control/adapters/offload.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/drivers/engine/logins.h"
#include "cluster/drivers/engine/tool.h"
#include "cluster/model/public_address.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::control {
namespace {

// A host with a public address is listed with both of its addresses.
std::vector<api::HostAddress> ReadLiveAgents(const client::Client& client, RangeCache& cache) {
  const client::CallOptions call{.read = {.stale_ok = true}};
  // The pattern leaves out the tasks. Members of release 8a4b631 refuse it.
  auto records =
      cache.Read(client.kv(), client::KeyRange::Glob(model::HostPrefix("*") + "*"), 0, call).Get();
  if (absl::IsInvalidArgument(records.status()))
    records =
        cache.Read(client.kv(), client::KeyRange::Prefix(cluster_keys::kHosts), 0, call).Get();
  if (!records.ok()) return {};
  model::ClusterView view;
  for (const client::KeyValue& pair : *records) {
    view.Apply(pair.key, &pair.value, pair.mod_revision).IgnoreError();
  }
  std::vector<api::HostAddress> agents = LiveAgents(view);
  const auto settings = client.kv().Get(client::KeyRange::Prefix(model::SettingsKey("")), {}, call);
  if (!settings.ok()) return agents;
  for (const client::KeyValue& pair : settings->kvs) {
    view.Apply(pair.key, &pair.value, pair.mod_revision).IgnoreError();
  }
  for (const auto& [name, host] : view.hosts()) {
    const auto address = model::PublicAddressOf(host.settings);
    if (!address || !host.live || !host.info) continue;
    agents.push_back({.name = name, .address = absl::StrCat(*address, ":", host.info->port)});
  }
  return agents;
}

}  // namespace

api::HostClient& GrpcAgents::hosts() {
  std::call_once(created_, [this] {
    hosts_.emplace(tls_, [this] { return ReadLiveAgents(client_, *cache_); });
  });
  return *hosts_;
}

Future<Done> GrpcAgents::Ping(Address host, absl::Duration timeout) {
  return Offload(client_, [=, this] { return DoneIfOk(hosts().Reach(host, timeout)); });
}

Future<api::FoundImage> GrpcAgents::InspectImage(Address host, std::string name) {
  return Offload(client_, [=, this] { return api::FindImageOn(hosts(), host, name); });
}

Future<api::FoundImage> GrpcAgents::ResolveImage(Address host, std::string name,
                                                 std::optional<std::string> expected_digest) {
  return Offload(client_, [=, this] {
    // Most images need no login, so an unreadable login matters only if the registry refuses.
    const auto login = engine::LoginFor(engine::LoginDirectory(), name);
    auto found = api::FindImageBy(hosts(), host, name, login.value_or(""), expected_digest);
    if (!login.ok() && found.ok() && found->registry == api::FoundImage::Registry::kRefuses) {
      absl::StrAppend(&found->registry_error, " (", login.status().message(), ")");
    }
    return found;
  });
}

Future<Done> GrpcAgents::PullImage(Address host, std::string reference, std::string platform,
                                   TransferCallback progress) {
  return Offload(client_, [=, this] {
    api::ImagePull pull{.name = reference, .platform = platform};
    // An id has no registry. With a login, the agent would not share the transfer with its own.
    if (!engine::IsImageId(reference)) {
      pull.login = engine::LoginFor(engine::LoginDirectory(), reference).value_or("");
    }
    return DoneIfOk(api::PullImageOn(hosts(), host, pull, [&](int64_t done, int64_t total) {
      if (!progress) return false;
      const std::lock_guard lock(callback_mutex_);
      progress(done, total);
      return true;
    }));
  });
}

Future<std::string> GrpcAgents::UploadImage(Address host, std::string id,
                                            TransferCallback progress) {
  return Offload(client_, [=, this] {
    const auto save = [&id](const engine::ByteSink& sink) {
      return engine::RunTool({"docker", "save", id}, {.take = sink});
    };
    return api::SendImageTo(hosts(), host, save, [&](int64_t done, int64_t total) {
      const std::lock_guard lock(callback_mutex_);
      progress(done, total);
    });
  });
}

Future<std::vector<std::string>> GrpcAgents::ListComposeContainers(Address host,
                                                                   std::string project) {
  return Offload(client_,
                 [=, this] { return hosts().ForeignContainers(host, project, /*remove=*/false); });
}

Future<std::vector<std::string>> GrpcAgents::RemoveComposeContainers(Address host,
                                                                     std::string project) {
  return Offload(client_,
                 [=, this] { return hosts().ForeignContainers(host, project, /*remove=*/true); });
}

Future<Done> GrpcAgents::RemoveVolume(Address host, std::string name) {
  return Offload(client_, [=, this] { return DoneIfOk(hosts().RemoveVolume(host, name)); });
}

Future<std::set<model::ClusterPort>> GrpcAgents::ListOpenPorts(Address host, AppId app) {
  return Offload(client_, [=, this] { return api::ListOpenPortsOn(hosts(), host, app); });
}

Future<std::vector<model::KeptLog>> GrpcAgents::ListKeptLogs(Address host, AppId app) {
  return Offload(client_, [=, this] { return api::ListKeptLogsOn(hosts(), host, app); });
}

Future<Done> GrpcAgents::ReadLog(Address host, std::string container, api::LogOptions options,
                                 std::function<bool(const api::LogEntry&)> on_line) {
  return Offload(client_, [=, this] {
    return DoneIfOk(hosts().Logs(host, container, options, [&](const api::LogEntry& entry) {
      const std::lock_guard lock(callback_mutex_);
      return on_line(entry);
    }));
  });
}

}  // namespace keelson::control
