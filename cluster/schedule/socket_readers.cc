#include "cluster/schedule/socket_readers.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "cluster/schedule/adoption.h"
#include "cluster/schedule/proxy_rank.h"
#include "cluster/schedule/together.h"

namespace keelson::schedule {

bool SocketReaders::Refresh() {
  std::set<model::AppId> apps;
  const bool complete = view_.changes().Read(&mark_, [&](const model::ChangeLog::Entry& entry) {
    if (const auto* const app = std::get_if<model::AppId>(&entry)) apps.insert(*app);
  });
  if (!complete) {
    readers_.clear();
    for (const auto& [app, records] : view_.apps()) Read(app);
    return true;
  }
  bool changed = false;
  for (const model::AppId& app : apps) {
    changed |= readers_.erase(app) > 0;
    Read(app);
    changed |= readers_.contains(app);
  }
  return changed;
}

void SocketReaders::Read(const model::AppId& app) {
  const auto found = view_.apps().find(app);
  if (found == view_.apps().end() || found->second.application() == nullptr) return;
  for (const auto& [name, spec] : found->second.application()->services) {
    if (IsSocketAnchor(*spec)) readers_[app][name] = spec;
  }
}

std::optional<model::ServiceId> SocketReaders::ReaderOf(const model::AppId& app,
                                                        const model::ServiceSpec& spec) const {
  if (!spec.single_host || IsGlobal(spec) || !spec.deploy.placement.preferences.empty())
    return std::nullopt;
  std::optional<model::ServiceId> best;
  ProxyRank best_rank = ProxyRank::kUnlikely;
  for (const auto& [other, services] : readers_) {
    if (other == app) continue;
    for (const auto& service : services) {
      const model::ServiceSpec& reader = *service.second;
      const auto is_shared = [&reader](const auto& one) {
        return reader.networks.contains(one.first);
      };
      if (absl::c_none_of(spec.networks, is_shared)) continue;
      const ProxyRank rank = ProxyRankOf(reader);
      if (best && rank <= best_rank) continue;
      best = model::ServiceId{other, service.first};
      best_rank = rank;
    }
  }
  return best;
}

std::optional<std::string> SocketReaders::HostOf(const model::ServiceId& reader) const {
  const auto app = view_.apps().find(reader.app);
  if (app == view_.apps().end()) return std::nullopt;
  const AppTasks tasks(view_, reader.app, app->second);
  const AppTask* youngest = nullptr;
  for (const AppTask& task : tasks.all()) {
    if (task.allocation->service() != reader.name || !task.live || !task.stays || task.refused())
      continue;
    if (youngest == nullptr || task.id->allocation.revision() > youngest->id->allocation.revision())
      youngest = &task;
  }
  return youngest != nullptr ? std::optional(youngest->id->host) : std::nullopt;
}

bool SocketReaders::IsLeaving(const model::ServiceId& reader, const std::string& host) const {
  const auto app = view_.apps().find(reader.app);
  if (app == view_.apps().end() || !app->second.desired ||
      app->second.desired->IsStopped(reader.name) || HostOf(reader))
    return false;
  const auto was_there = [&](const auto* entry) {
    return entry->first.host == host && entry->second.slot()->service == reader &&
           (entry->second.allocation || view_.IsLive(host));
  };
  if (absl::c_any_of(view_.TasksOf(reader.app), was_there)) return true;
  // A reader that stops first has no container for a moment.
  return app->second.status &&
         absl::c_any_of(app->second.status->waiting, [&reader](const model::Waiting& one) {
           return one.service == reader.name && one.reason == kWaitsForOldContainer;
         });
}

std::optional<std::string> SocketReaders::HostOfReadersClients(
    const model::ServiceId& reader) const {
  std::map<std::string, int64_t> counts;
  for (const auto& [id, task] : view_.tasks()) {
    if (!task.allocation || task.allocation->is_job()) continue;
    if (!view_.IsLive(id.host) || view_.hosts().at(id.host).drained()) continue;
    if (ReaderOf(task.allocation->app(), *task.allocation->spec) == reader) ++counts[id.host];
  }
  const auto best =
      absl::c_max_element(counts, [](const auto& a, const auto& b) { return a.second < b.second; });
  return best != counts.end() ? std::optional(best->first) : std::nullopt;
}

bool AsksForProxy(const model::ServiceSpec& spec) {
  // Keelson's own proxy may have turned the labels into routes.
  if (!spec.routes.empty()) return false;
  const auto enable = spec.labels.find("traefik.enable");
  if (enable != spec.labels.end() && absl::EqualsIgnoreCase(enable->second, "false")) return false;
  const auto is_of_proxy = [](const auto& label) {
    return label.first.starts_with("traefik.") || label.first.starts_with("caddy");
  };
  // nginx-proxy reads a variable instead of labels.
  return absl::c_any_of(spec.labels, is_of_proxy) ||
         spec.process.environment.contains("VIRTUAL_HOST");
}

}  // namespace keelson::schedule
