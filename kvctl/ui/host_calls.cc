// The calls that ask agents for the usage of their hosts and the sizes of their volumes. The
// console keeps no figure, so a host that does not respond has none.
#include <algorithm>
#include <atomic>
#include <map>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/worker_pool.h"
#include "cluster/api/container_client.h"
#include "cluster/control/containers/tasks.h"
#include "cluster/control/volumes/volumes.h"
#include "kvctl/ui/call.h"

namespace keelson::kvctl::ui {
namespace {

using AgentQuestion =
    std::function<Result(const api::ContainerClient& agent, const std::string& host)>;

// Returns the response of each host, or the reason why it has none, by the host's name.
Result AskAgents(const Call& call, const model::ClusterView& view,
                 const std::vector<std::string>& names, const AgentQuestion& question) {
  constexpr size_t kMaxThreads = 64;
  std::map<std::string, api::HostAddress> live;
  for (const api::HostAddress& agent : control::LiveAgents(view)) live[agent.name] = agent;
  const auto ask = [&](const std::string& name) -> Result {
    if (!live.contains(name)) return absl::UnavailableError(name + " is lost");
    KEELSON_TRY_VALUE(agents, call.backend().session.Hosts());
    KEELSON_TRY(agents->Reach(live.at(name), absl::Seconds(3)));
    return question(api::ContainerClient(*agents, live.at(name)), name);
  };
  std::vector<std::string> responses(names.size());
  std::atomic<size_t> next = 0;
  RunInParallel(std::min(names.size(), kMaxThreads), [&](size_t) {
    for (size_t i = next++; i < names.size(); i = next++) {
      const Result response = ask(names[i]);
      responses[i] =
          response.ok()
              ? response->Done()
              : JsonObject().Text("failure", std::string(response.status().message())).Done();
    }
  });
  JsonObject hosts;
  for (size_t i = 0; i < names.size(); ++i) hosts.Raw(names[i], responses[i]);
  return JsonObject().Raw("hosts", hosts.Done());
}

JsonObject SpaceJson(const api::HostUsage::Space& space) {
  return JsonObject().Int("used", space.used).Int("available", space.available);
}

std::string VolumeSizeJson(const api::VolumeSize& size) {
  if (size.bytes.ok())
    return JsonObject().Int("bytes", *size.bytes).Int("age", size.age_seconds).Done();
  return JsonObject().Text("failure", std::string(size.bytes.status().message())).Done();
}

}  // namespace

Result HostUsageCall(Call& call) {
  KEELSON_TRY_VALUE(names, call.Texts("hosts"));
  KEELSON_TRY_VALUE(context, call.Reading());
  const model::ClusterView& view = context.snapshot->view;
  std::optional<std::string> project;
  if (!view.apps().empty()) project = view.apps().begin()->first.str();
  const auto disk_json = [](const auto& disk) {
    return SpaceJson(disk.second).Text("path", disk.first).Done();
  };
  const auto measure = [&](const api::ContainerClient& agent, const std::string&) -> Result {
    KEELSON_TRY_VALUE(usage, agent.MeasureHost(project));
    return JsonObject()
        .Raw("cpu", absl::StrCat(usage.cpu_share))
        .Raw("memory", SpaceJson(usage.memory).Done())
        .Raw("disks", JsonList(usage.disks, disk_json));
  };
  return AskAgents(call, view, names, measure);
}

Result VolumeSizesCall(Call& call) {
  KEELSON_TRY_VALUE(context, call.Reading());
  KEELSON_TRY_VALUE(copies, control::ListVolumes(context).Get());
  std::vector<std::string> hosts;
  std::map<std::string, std::vector<std::string>> volumes;  // by host
  for (const control::VolumeCopy& copy : copies) {
    if (!volumes.contains(copy.host)) hosts.push_back(copy.host);
    volumes[copy.host].push_back(copy.name);
  }
  const auto measure = [&](const api::ContainerClient& agent, const std::string& host) -> Result {
    KEELSON_TRY_VALUE(sizes, agent.MeasureVolumes(volumes.at(host)));
    JsonObject object;
    for (const auto& [name, size] : sizes) object.Raw(name, VolumeSizeJson(size));
    return JsonObject().Raw("volumes", object.Done());
  };
  return AskAgents(call, context.snapshot->view, hosts, measure);
}

}  // namespace keelson::kvctl::ui
