// Polls the engine: describes it to the store, creates the overlay network in it, and resyncs the
// containers in case an event was lost.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "cluster/agent/monitors/disk_monitor.h"
#include "cluster/agent/store/host_report.h"
#include "cluster/agent/tasks/containers.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the loop runs anything.
class EngineMonitor {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Link& link;
    Volumes& volumes;
    Containers& containers;
    HostReport& report;
    DiskMonitor& disks;
  };

  // `polled` runs after each poll.
  EngineMonitor(const Parts& parts, std::function<void()> polled, AgentLog log);

  void Start() { scope_.Spawn(PollForever()); }

  // The first resync, which starts containers, waits for the overlay network with this subnet,
  // unless the engine was lost before.
  void SetSubnet(const HostSubnet& subnet);

  // Creates the overlay network if the engine lacks it: `docker network prune` removes it whenever
  // no container runs. REQUIRES: SetSubnet has been called.
  client::Future<Done> EnsureOverlayNetwork();

  // The host's network condition is good if the overlay network exists and both results are OK.
  void SetNetworkProcessResult(const absl::Status& result);
  void SetHostNetworkResult(const absl::Status& result);

 private:
  Background PollForever();
  client::Future<Done> Poll();
  bool MustResyncWithoutOverlay() const;
  client::Future<Done> DescribeEngine();
  client::Future<Done> CreateOverlayNetworkIfMissing(HostSubnet subnet);
  void ReportNetworkCondition();

  const Parts parts_;
  const std::function<void()> polled_;
  const AgentLog log_;
  std::optional<HostSubnet> subnet_;
  std::optional<absl::Status> overlay_;  // the last attempt to create it with subnet_
  std::optional<absl::Status> network_process_;
  absl::Status host_network_;
  // The callers of EnsureOverlayNetwork that share the result of the first one.
  std::optional<std::vector<client::Promise<Done>>> ensuring_;
  bool rootless_ = false;
  Scope scope_;
};

}  // namespace keelson::agent
