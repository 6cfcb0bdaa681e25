// What the containers of a cluster take of its hosts: read once from a view, then kept up to date
// with what changes there. Whether it was told in one piece or bit by bit makes no difference.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/container/btree_map.h"
#include "cluster/model/cluster_view.h"
#include "cluster/schedule/host_table.h"
#include "cluster/schedule/service.h"

namespace keelson::schedule {

// The containers of one service.
struct Replicas {
  int64_t count = 0;
  struct Here {
    int64_t count = 0;
    Capacity unreserved = {};  // how many of them count with what was measured, of each kind
  };
  absl::btree_map<size_t, Here> hosts = {};
  // What each was measured to use: the largest figure stands for all.
  std::multiset<int64_t> cpus = {}, memory = {};

  Capacity measured() const {
    return {cpus.empty() ? 0 : *cpus.rbegin(), memory.empty() ? 0 : *memory.rbegin()};
  }
};

class UsageIndex {
 public:
  static constexpr size_t kNoHost = ~size_t{0};

  // `view` outlives it.
  explicit UsageIndex(const model::ClusterView& view);
  UsageIndex(const UsageIndex&) = delete;
  UsageIndex& operator=(const UsageIndex&) = delete;

  struct News {
    bool rebuilt = false;            // the hosts may have other numbers than before
    std::vector<size_t> hosts = {};  // of which other things are known than before
  };
  // Learns what changed in the view, and takes back what Add() and Remove() did. Has to
  // run before any question if the view has changed.
  News Refresh();

  // Counts a container that is to come.
  void Add(size_t host, const model::AppId& app, const Service& service);

  // Counts a container no longer, although it is there.
  void Remove(const model::TaskId& name);

  const model::ClusterView& view() const { return view_; }

  // Hosts are known by their numbers, in the order of their names.
  const HostTable& table() const { return table_; }
  const std::string& NameOf(size_t host) const { return hosts_[host].name; }
  const model::HostView& ViewOf(size_t host) const { return *hosts_[host].view; }
  size_t NumberOf(const std::string& host) const;

  // What one container of the service counts with: as it reserves, or else as was measured.
  Capacity ExpectedOf(const model::AppId& app, const Service& service) const;

  // What will be free when that container goes.
  Capacity CapacityOf(const model::TaskId& name) const;

  // Null: there are none.
  const Replicas* ReplicasOf(const model::AppId& app, const std::string& service) const;
  // Who has `port`, by host. Null: nobody.
  using Holders = std::map<size_t, std::map<std::string, int>>;
  const Holders* HoldersOf(const model::PortId& port) const;
  // Who has `port` on `host` once the containers `gone` have ended. Null: nobody.
  const std::string* HolderOf(const model::PortId& port, size_t host,
                              const std::vector<model::TaskId>& gone) const;

  // Constraints of the containers that are there, as they were written, and how many have each.
  const std::map<std::string, int>& constraints() const { return constraints_; }

  // The containers of all services, in no particular order.
  const auto& replicas() const { return replicas_; }
  // The entries of `x-placement.apart` with their service, and how many containers have each.
  using ApartRules = std::map<std::pair<model::ServiceId, std::string>, int>;
  const ApartRules& apart_rules() const { return apart_rules_; }

  // The services that reserve devices, each with the number of a host and its containers there.
  using DeviceUsers = std::map<std::pair<model::ServiceId, size_t>, int>;
  const DeviceUsers& device_users() const { return device_users_; }

  // Changes whenever anything above does.
  uint64_t version() const { return version_; }

 private:
  struct HostRow {
    std::string name = {};
    const model::HostView* view = nullptr;
    // As they were counted.
    std::vector<model::HeldPort> held_ports = {};
  };
  struct Counted {  // a container
    Replicas* replicas = nullptr;
    model::ServiceId service = {};
    size_t host = kNoHost;
    Capacity reserved = {};
    Capacity measured = {};  // 0: not at all
    std::vector<model::PortId> ports = {};
    std::vector<std::string> constraints = {};
    std::vector<std::string> apart = {};
    bool has_devices = false;
  };

  struct ServiceHash {
    size_t operator()(const model::ServiceId& id) const {
      const std::hash<std::string> hash;
      return hash(id.app.str()) * 31 + hash(id.name);
    }
  };

  void ReadAll();
  void ReadHost(size_t number);
  void ReadContainer(const model::TaskId& name);
  void Count(const Counted& one, int sign);
  void CountCapacity(const Counted& one, int sign);
  void Measure(const Counted& one, int sign);
  void CountPort(const model::PortId& port, size_t host, const std::string& holder, int sign);

  const model::ClusterView& view_;
  model::ChangeLog::Mark mark_;
  uint64_t version_ = 0;
  HostTable table_;
  std::vector<HostRow> hosts_;
  std::map<model::TaskId, Counted> containers_;
  std::deque<Counted> trial_;
  std::map<model::TaskId, Counted> removed_;
  std::unordered_map<model::ServiceId, Replicas, ServiceHash> replicas_;
  std::map<model::PortId, Holders> ports_;
  std::map<std::string, int> constraints_;
  ApartRules apart_rules_;
  DeviceUsers device_users_;
};

}  // namespace keelson::schedule
