// The composition root of an agent: agent::Host on the real engine, disk, network and clock.
#pragma once

#include <memory>
#include <set>
#include <string>

#include "client/keelson/client.h"
#include "client/keelson/identity.h"
#include "cluster/agent/files/images.h"
#include "cluster/agent/host.h"
#include "cluster/agent/leader/file_collector.h"
#include "cluster/agent/local_disk.h"
#include "cluster/agent/monitors/agent_metrics.h"
#include "cluster/agent/network/name_order.h"
#include "cluster/agent/network/net_link.h"
#include "cluster/agent/network/network_planner.h"
#include "cluster/api/host_server.h"
#include "cluster/backup/backup_agent.h"
#include "cluster/drivers/engine/docker_link.h"
#include "cluster/events/failover_watch.h"
#include "cluster/ingress/host_proxy.h"
#include "cluster/kvagent/agent_flags.h"
#include "cluster/kvagent/data_agent.h"
#include "cluster/kvagent/host_discovery.h"
#include "cluster/kvagent/host_meters.h"
#include "cluster/kvagent/host_mirrors.h"
#include "cluster/kvagent/host_monitor.h"
#include "cluster/kvagent/host_network_reader.h"
#include "cluster/kvagent/host_trash.h"
#include "cluster/kvagent/leader_duties.h"
#include "cluster/kvagent/move_agent.h"
#include "cluster/kvagent/peer_agents.h"
#include "cluster/kvagent/system_sensors.h"
#include "cluster/kvagent/tunnel_keeper.h"
#include "cluster/recovery/target_agent.h"

namespace keelson::agent {

// A process creates one and never destroys it. The containers outlive the process.
class HostAgent {
 public:
  // `client` outlives it.
  HostAgent(const AgentFlags& flags, const client::Client& client,
            const client::Identity& identity);

  // Fails if the agent's port cannot be opened.
  absl::Status Start();

  // The address at which other hosts reach this one. Call it before Start.
  const std::string& address() const { return host_network_.address; }

  // These two block, on any thread but the loop's.
  bool HasLease() const;
  // Afterwards, the agent neither starts nor stops a container, unless the store tells it to.
  void AbandonContainers();

 private:
  Images::Options ImageOptions();
  Host::Events HostEvents();
  api::ImageHandler ImageHandler();
  api::HostServerOptions ServerOptions();
  HostMeters::Parts MeterParts();

  // Whether traffic follows the store's state at that revision. Any thread.
  bool HasApplied(int64_t revision) const {
    return network_.HasApplied(revision) && proxy_.HasApplied(revision) &&
           discovery_.HasApplied(revision);
  }

  // On the loop.
  void OnChange();
  Background UpdateNetwork();
  Background FollowHostNetwork();
  Background FetchForClient(ImageRequest request, client::Promise<std::string> result);
  Background SweepImages();
  Background CollectFiles(const Leadership& leader);
  AgentMetrics Metrics();

  // On a thread of its own.
  void WatchEngine();

  const AgentFlags flags_;
  const client::Client& client_;
  const client::TlsOptions tls_;
  const client::EventLoop loop_;
  const engine::Docker docker_;
  HostNetworkReader host_network_reader_;
  HostNetwork host_network_;
  LocalDisk disk_;
  SystemSensors sensors_;
  engine::Workers workers_;
  engine::DockerLink link_;
  FileCollector file_collector_;
  Images images_;
  Host host_;
  HostTrash trash_;
  NetworkPlanner planner_;
  RecentNames recent_names_;
  NetLink network_;
  TunnelKeeper tunnel_;
  ingress::HostProxy proxy_;
  PeerAgents peers_;
  HostMirrors mirrors_;
  DataAgent data_;
  MoveAgent moves_;
  recovery::TargetAgent targets_;
  backup::BackupAgent backups_;
  events::FailoverWatch failovers_;  // For the metrics.
  HostMonitor monitor_;
  HostMeters meters_;
  LeaderDuties duties_;
  HostDiscovery discovery_;
  std::unique_ptr<api::HostServer> server_;
  std::set<std::string> revoked_;  // as the server knows them
  bool updating_network_ = false;
  Scope scope_;
};

}  // namespace keelson::agent
