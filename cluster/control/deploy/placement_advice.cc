#include "cluster/control/deploy/placement_advice.h"

#include <map>
#include <set>
#include <string>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/schedule/quorum.h"
#include "cluster/schedule/socket_readers.h"
#include "cluster/schedule/together.h"

namespace keelson::control {
namespace {

// Either the reader or its client belongs to `app`.
void ReportUnseenServices(const Context& context, const model::ClusterView& after,
                          const model::AppId& app) {
  const schedule::SocketReaders readers(after);
  std::set<model::ServiceId> reported;
  for (const auto& [id, task] : after.tasks()) {
    if (!task.allocation || task.allocation->is_job() || !after.IsLive(id.host)) continue;
    const model::ServiceId& service = task.allocation->slot.service;
    const auto reader = readers.ReaderOf(service.app, *task.allocation->spec);
    if (!reader || (service.app != app && reader->app != app)) continue;
    const std::optional<std::string> host = readers.HostOf(*reader);
    if (!host || host == id.host || !reported.insert(service).second) continue;
    context.Report(KeyIgnored{
        service.app == app ? service.name : service.ToString(),
        absl::StrCat(reader->ToString(), " reads the engine's socket on ", *host,
                     ", and does not see the container on ", id.host,
                     "; `kvctl up --force-recreate` moves it unless data, constraints or capacity "
                     "forbid it, and `x-single-host: false` exempts it")});
  }
}

void ReportCrowdedQuorums(const Context& context, const model::ClusterView& after,
                          const model::ApplicationSpec& application) {
  if (after.hosts().size() < 2) return;
  std::map<std::string, std::string> hosts;
  for (const auto* const entry : after.TasksOf(application.name)) {
    if (entry->second.allocation) hosts[entry->second.allocation->service()] = entry->first.host;
  }
  for (const auto& [name, peers] : schedule::QuorumPeersIn(application)) {
    if (!hosts.contains(name)) continue;
    std::set<std::string> together = {name};
    for (const std::string& peer : peers) {
      if (hosts.contains(peer) && hosts.at(peer) == hosts.at(name)) together.insert(peer);
    }
    if (*together.begin() != name || together.size() * 2 < peers.size() + 1) continue;
    context.Report(KeyIgnored{
        absl::StrJoin(together, ", "),
        absl::StrCat("if they are members of one database, it has no majority without ",
                     hosts.at(name), "; `kvctl volume move` moves a member with its data")});
  }
}

void ReportSharedDevices(const Context& context, const model::ClusterView& after,
                         const model::AppId& app) {
  std::map<std::string, std::set<model::SlotId>> users;
  for (const auto& [id, task] : after.tasks()) {
    if (!task.allocation || task.allocation->stopped || !after.IsLive(id.host)) continue;
    if (schedule::ReservesDevices(*task.allocation->spec))
      users[id.host].insert(task.allocation->slot);
  }
  const auto is_own = [&app](const model::SlotId& slot) { return slot.app() == app; };
  const auto name = [](std::string* out, const model::SlotId& slot) { *out += slot.ToString(); };
  for (const auto& [host, slots] : users) {
    if (slots.size() < 2 || absl::c_none_of(slots, is_own)) continue;
    context.Report(KeyIgnored{
        absl::StrJoin(slots, ", ", name),
        absl::StrCat("they share the devices of ", host,
                     " unless their `device_ids` differ; `x-placement.apart` forbids that")});
  }
}

}  // namespace

bool MayNeedPlacementAdvice(const model::ClusterView& view,
                            const model::ApplicationSpec& application) {
  const schedule::SocketReaders readers(view);
  const auto is_concerned = [&](const auto& service) {
    const model::ServiceSpec& spec = *service.second;
    return schedule::ReservesDevices(spec) || schedule::IsSocketAnchor(spec) ||
           readers.ReaderOf(application.name, spec);
  };
  return absl::c_any_of(application.services, is_concerned) ||
         !schedule::QuorumPeersIn(application).empty();
}

void ReportPlacementAdvice(const Context& context, const model::ClusterView& after,
                           const model::ApplicationSpec& application) {
  ReportUnseenServices(context, after, application.name);
  ReportCrowdedQuorums(context, after, application);
  ReportSharedDevices(context, after, application.name);
}

void ReportServicesApart(const Context& context, const model::ClusterView& after,
                         const model::ApplicationSpec& application) {
  const schedule::Affinity affinity = schedule::AffinityOf(application);
  if (!affinity.engine_socket) return;
  const std::string& reader = affinity.anchors.front();
  const auto host = schedule::SocketReaders(after).HostOf({application.name, reader});
  std::set<std::string> apart;
  for (const auto* const entry : after.TasksOf(application.name)) {
    const std::optional<model::Allocation>& one = entry->second.allocation;
    if (host && one && one->host != host && !one->is_job() && !one->slot.is_global() &&
        one->spec->single_host)
      apart.insert(one->service());
  }
  if (apart.empty()) return;
  context.Report(KeyIgnored{
      reader, absl::StrCat("it reads the engine's socket on ", *host, ", and does not see ",
                           absl::StrJoin(apart, ", "),
                           "; `kvctl up --force-recreate` moves them unless data, constraints or "
                           "capacity forbid it")});
}

}  // namespace keelson::control
