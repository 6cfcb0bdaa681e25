#include "cluster/model/inventory.h"

#include <map>
#include <utility>

namespace keelson::model {

std::vector<Volume> VolumesIn(const ClusterView& view) {
  using NameAndHost = std::pair<std::string, std::string>;
  std::set<NameAndHost> present;
  std::map<NameAndHost, std::set<ServiceId>> users;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info) continue;
    for (const std::string& volume : host.info->volumes) present.insert({volume, name});
    for (const auto* const entry : view.TasksOn(name)) {
      const Task& task = entry->second;
      if (!task.allocation) continue;
      for (const MountSpec& mount : task.allocation->spec->mounts) {
        users[{mount.source, name}].insert(task.allocation->slot.service);
        // A host lists its volumes at intervals. Those of a running container exist already.
        if (IsNamedData(mount) && task.status && task.status->running) {
          present.insert({mount.source, name});
        }
      }
    }
  }
  std::vector<Volume> volumes;
  volumes.reserve(present.size());
  for (const NameAndHost& copy : present) {
    volumes.push_back({copy.first, copy.second, std::move(users[copy])});
  }
  return volumes;
}

std::vector<Port> PortsOf(const ApplicationSpec& application) {
  std::vector<Port> ports;
  for (const auto& [service, spec] : application.services) {
    for (const PortSpec& port : spec->ports) {
      if (!port.published) continue;
      ports.push_back({{application.name, service}, *port.published, port.protocol, ScopeOf(port)});
    }
  }
  return ports;
}

}  // namespace keelson::model
