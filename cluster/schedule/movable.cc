#include "cluster/schedule/movable.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/model/inventory.h"
#include "cluster/schedule/socket_readers.h"
#include "cluster/schedule/together.h"

namespace keelson::schedule {
namespace {

// A container that writes to a socket or another system path may depend on its host, too.
bool KeepsData(const model::ServiceSpec& spec) {
  return std::any_of(spec.mounts.begin(), spec.mounts.end(), [](const model::MountSpec& mount) {
    return LocalDataOf(mount) || (mount.type == model::MountType::kBind && !mount.read_only);
  });
}

// Null if the application's containers must be together, or if its release is not stored.
const model::ApplicationSpec* FreeApplication(const model::AppView& app) {
  if (!app.desired || !app.status || app.desired->stopped || !app.unreadable.empty())
    return nullptr;
  // The scheduler has not reconciled the newest desired state yet.
  if (app.status->release != app.desired->release) return nullptr;
  const model::ApplicationSpec* const application = app.application();
  return application != nullptr && !SingleHostNetworkOf(*application) ? application : nullptr;
}

}  // namespace

std::map<std::string, Service> FreeServices(const model::AppView& app) {
  const model::ApplicationSpec* const application = FreeApplication(app);
  if (application == nullptr) return {};
  std::map<std::string, Service> services;
  std::set<std::string> bound;
  const Affinity affinity = AffinityOf(*application);
  for (const auto& [name, spec] : application->services) {
    Service service = ServiceOf(name, spec);
    const bool spreads = !spec->deploy.placement.preferences.empty() || !spec->neighbours.empty();
    if (!service.beside.empty() || affinity.Attracts(service) || spreads) bound.insert(name);
    bound.insert(service.beside.begin(), service.beside.end());
    if (!service.global && !KeepsData(*spec)) services.emplace(name, std::move(service));
  }
  for (const std::string& name : bound) services.erase(name);
  return services;
}

std::vector<Movable> MovableOf(const model::ClusterView& view) {
  std::map<model::AppId, std::map<std::string, Service>> apps;
  for (const auto& [name, app] : view.apps()) {
    if (app.status && app.status->step == model::RolloutStatus::Step::kReady) {
      apps[name] = FreeServices(app);
    }
  }
  const SocketReaders readers(view);
  std::vector<Movable> movable;
  for (const auto& [name, container] : view.tasks()) {
    if (!container.allocation || !container.status || !container.status->ready()) continue;
    const model::Allocation& allocation = *container.allocation;
    const auto host = view.hosts().find(name.host);
    // What has to leave its host does so anyway.
    const bool stays = host != view.hosts().end() && host->second.live && !host->second.drained();
    if (allocation.stopped || !stays) continue;
    const auto app = apps.find(allocation.app());
    if (app == apps.end()) continue;
    const auto service = app->second.find(allocation.service());
    if (service == app->second.end()) continue;
    const auto reader = readers.ReaderOf(allocation.app(), *allocation.spec);
    if (reader && readers.HostOf(*reader) == name.host) continue;
    // Its old one would have to end before the new one begins.
    if (service->second.stop_first || !model::AllDataOf(view, allocation).empty()) continue;
    movable.push_back({allocation.app(), allocation.slot.number, name.host, service->second});
  }
  return movable;
}

std::vector<Movable> WaitingOf(const model::ClusterView& view) {
  std::vector<Movable> waiting;
  for (const auto& [name, app] : view.apps()) {
    const model::ApplicationSpec* const application = FreeApplication(app);
    if (application == nullptr) continue;
    for (const model::Waiting& one : app.status->waiting) {
      const auto spec = application->services.find(one.service);
      if (spec == application->services.end()) continue;
      Service service = ServiceOf(one.service, spec->second);
      const bool reserves = service.cpus > 0 || service.memory > 0;
      if (!reserves || service.global || !service.beside.empty()) continue;
      waiting.push_back({.app = name, .slot = one.slot, .service = std::move(service)});
    }
  }
  return waiting;
}

}  // namespace keelson::schedule
