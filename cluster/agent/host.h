// One host's agent, assembled from the parts in this folder. It reaches the store, the engine and
// the disk only through the seams in Parts, so that tests/hosts can simulate it whole.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/leader/duty.h"
#include "cluster/agent/leader/scheduler_leader.h"
#include "cluster/agent/monitors/engine_monitor.h"
#include "cluster/agent/monitors/engine_outage.h"
#include "cluster/agent/monitors/peer_probes.h"
#include "cluster/agent/store/heartbeat.h"
#include "cluster/agent/store/host_report.h"
#include "cluster/agent/store/subnet_claim.h"
#include "cluster/agent/store/view_cache.h"
#include "cluster/agent/tasks/containers.h"
#include "cluster/agent/tasks/desired_allocations.h"
#include "cluster/agent/tasks/exclusive_locks.h"
#include "cluster/agent/volumes/moves.h"
#include "cluster/drivers/engine/system_api.h"
#include "cluster/model/tunnel.h"
#include "cluster/status/problem.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class Host {
 public:
  struct Parts {  // all outlive it
    const client::Client& client;
    engine::Link& link;
    engine::Workers& workers;
    Disk& disk;
    Sensors& sensors;
  };
  struct Options {
    std::string name = {};
    std::string address = {};  // at which other hosts reach this one
    int64_t port = 0;
    std::string version = {};
    std::string range = {};  // of the overlay network
    std::string data_directory = {};
    std::string run_directory = {};
    std::string boot = {};    // the machine's boot id
    bool is_manager = false;  // it may become the scheduler leader
    size_t max_batch = SchedulerLeader::kMaxBatch;
    int64_t vxlan_port = net::kDefaultVxlanPort;
    bool serves_registry = false;  // it needs the tasks of all networks
  };
  struct Events {
    Drain drain = {};
    // Yields the name under which the engine has the service's image.
    std::function<client::Future<std::string>(const model::ServiceSpec& spec)> fetch_image = {};
    decltype(StartSteps::Services::report_damaged_image) report_damaged_image = {};
    decltype(StartSteps::Services::deliver_content) deliver_content = {};
    decltype(StartSteps::Services::render_templates) render_templates = {};
    std::function<int64_t()> now = {};  // milliseconds since 1970
    std::function<int64_t()> mtu = {};  // of the route to other hosts
    // The view, or the status of a local container, has changed.
    std::function<void()> changed = {};
    AgentLog log = {};
  };

  Host(const Parts& parts, Options options, Events events);

  void Start();

  void OnEngineEvent(const engine::ContainerEvent& event);
  void OnEngineEventsEnded(const absl::Status& status) { containers_.OnEventsEnded(status); }

  void SetHeldPorts(const std::vector<model::HeldPort>& held);
  void SetUsage(const std::map<model::AllocationId, Usage>& usage) { containers_.SetUsage(usage); }
  // Call it before Start, and whenever the host's address or other networks change.
  void SetHostNetwork(const std::string& address, const std::vector<int64_t>& occupied_subnets);
  // The result of CheckHostNetwork.
  void SetHostNetworkProblems(const std::vector<std::string>& problems);
  void SetNetworkReport(const net::NetworkReport& report);
  // Publishes whether the host has the programs that a feature needs.
  void SetFeature(const std::string& name, const absl::Status& result);

  // A host that has a key keeps encrypting until a setting tells it to stop. A store that was
  // restored or reset therefore never causes clear text.
  model::TunnelMode tunnel_mode() const;
  void SetHasTunnelKey(bool has_key) { has_tunnel_key_ = has_key; }
  bool has_tunnel_key() const { return has_tunnel_key_; }

  // The health of the store, as this host has last seen it. Most hosts of a large cluster have
  // none.
  const status::Observations& observations() const { return observations_; }
  void SetObservations(status::Observations observed) { observations_ = std::move(observed); }

  bool is_manager() const { return options_.is_manager; }
  Volumes& volumes() { return volumes_; }
  Moves& moves() { return moves_; }
  VolumeLedger& ledger() { return ledger_; }
  Publisher& publisher() { return publisher_; }
  const ViewCache& cache() const { return cache_; }
  const LocalState& local_state() const { return desired_.local(); }
  Containers& containers() { return containers_; }
  const Containers& containers() const { return containers_; }
  const LogArchive& kept_logs() const { return logs_.archive(); }  // Any thread.
  const Heartbeat& heartbeat() const { return heartbeat_; }
  const TaskStatuses& statuses() const { return report_.statuses(); }
  const model::HostConditions& conditions() const { return report_.info().conditions; }
  bool is_scheduler_leader() const { return leader_.is_leader(); }
  // As SchedulerLeader::Fence, but absent while the host settles.
  std::optional<int64_t> scheduler_fence() const {
    return is_settling() ? std::nullopt : leader_.Fence();
  }
  const LeaderContext& leader_context() const { return leader_context_; }
  // Whether the store was restored or reset a moment ago. While the hosts report their containers
  // to it, this host keeps its previous desired state.
  bool is_settling() const { return settling_ > 0; }

 private:
  Containers::Events ContainerEvents(const Parts& parts);
  HostReport::Options ReportOptions() const;
  ExclusiveLocks::Options LockOptions();
  MoveContext ContextOfMoves();

  Background RunFromLocalState();
  void OnLiveness(Heartbeat::Liveness liveness);
  void UseSubnet(int64_t number);
  void OnSubnet(int64_t number);
  void OnViewChanged();
  Background Settle();
  void OnStatus(const model::AllocationId& id, const std::optional<model::TaskStatus>& status);
  bool KnowsAllContainers() const { return has_desired_state_ && containers_.has_synced(); }
  void OnEnginePolled();
  void ReleaseLeftovers();
  void ReleaseLocks();
  void SweepFiles();

  const Options options_;
  const Events events_;
  const client::EventLoop loop_;
  Publisher publisher_;
  ViewCache cache_;
  DesiredAllocations desired_;
  HostReport report_;
  SubnetClaim subnet_claim_;
  Files files_;
  VolumeLedger ledger_;
  Volumes volumes_;
  Moves moves_;
  ExclusiveLocks locks_;
  LogKeeper logs_;
  Containers containers_;
  DiskMonitor disks_;
  EngineMonitor engine_;
  EngineOutage outage_;
  PeerProbes probes_;
  SchedulerLeader leader_;
  const LeaderContext leader_context_;
  Heartbeat heartbeat_;
  status::Observations observations_;
  bool has_desired_state_ = false;  // the containers have received one from the store
  bool desired_changed_ = false;    // since they last did
  bool has_tunnel_key_ = false;
  int settling_ = 0;  // restores within the settling time
  Scope scope_;
};

}  // namespace keelson::agent
