// One simulated machine with containers: an engine and files that outlive its agents, and the agent
// of the moment.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/drivers/engine/blocking_link.h"
#include "tests/cluster/fake_disk.h"
#include "tests/cluster/fake_engine.h"
#include "tests/hosts/agent_loop.h"
#include "tests/hosts/member_link.h"
#include "tests/hosts/rules.h"

namespace keelson::sim {

class SimHost {
 public:
  SimHost(SimCluster& cluster, Rules& rules, int number);
  ~SimHost();

  // Adds parts to each agent before it starts. The result lives as long as the agent.
  struct AgentParts {
    agent::Host& host;
    agent::Host::Parts parts;
    agent::Host::Events events;
    agent::Trees& trees;
    const engine::BlockingLink& engine;
  };
  std::vector<std::function<std::shared_ptr<void>(const AgentParts&)>> extensions;
  std::function<void()> on_power_loss = [] {};
  // These run before each change that an agent makes to a disk, and may end that agent.
  std::vector<std::function<void(const std::string& path)>> before_change;
  // Returns the file system of a mirror, or null if it is not mounted.
  std::function<testing::FakeDisk*(const std::string& mirror)> find_mounted;
  agent::TrashLimits trash_limits;
  bool is_manager = true;
  bool keeps_index = false;  // as the scheduler leader, however small the cluster is

  void StartAgent();
  // kill -9: its containers run on.
  void KillAgent();
  bool has_agent() const { return agent_ != nullptr; }
  // The machine: nothing of it runs any more, until Boot.
  void LosePower();
  void Boot();
  bool has_power() const { return has_power_; }
  void Pause();
  void Resume();
  // Cut off from the store. Each needs its own Restore.
  void Cut() { ++way_->cuts; }
  void Restore() { --way_->cuts; }
  // From now on the members call themselves another cluster.
  void MeetAnotherStore() { ++way_->store; }
  // The engine neither responds nor acts for this time.
  void HangEngine(Duration time) { hangs_until_ = cluster_.world().now() + time; }
  // Returns when the engine responds to the last of the requests that it has received so far.
  Instant engine_busy_until() const { return engine_busy_until_; }
  enum class LiveRestore { kNo, kYes };
  // The engine's process ends, and stays away over reboots until StartEngine.
  void StopEngine(LiveRestore live_restore);
  // The same in the middle of the next start of a container, and then calls `killed`. Null
  // withdraws that.
  void KillEngineInNextStart(std::function<void()> killed);
  void StartEngine();
  // While the path is cut, this host's pings of `peer` get no response.
  void SetOverlayCut(const std::string& peer, bool cut);
  // While the disk is full, the agent can write only to its run directory.
  void SetDiskFull(bool full) { disk_.SetFull(disk_full_ = full); }
  void SetSpareSpace(bool has_spare) { disk_.SetSpareSpace(has_spare); }
  // Other programs take or release space.
  void SetFreeBytes(int64_t bytes) { capacity_ += bytes - FreeBytes(); }
  int64_t FreeBytes() const;
  // As `docker volume create` does.
  void CreateVolume(const std::string& name);
  // The host boots without the disk of its engine, or with it again.
  void SetEngineDiskMounted(bool mounted);
  // A container that runs ends by itself. Its agent may not hear of it.
  void EndSomeContainer();
  // The process of the container with this id exits.
  void End(const std::string& container, int64_t code);
  // The same, but the engine fails to start it again.
  void Halt(const std::string& container);
  // Containers that may not run any more, since another host may hold their locks.
  std::set<std::string> Overdue() const;

  const std::string& name() const { return name_; }
  std::string address() const { return "10.0.0." + name_.substr(1); }
  std::shared_ptr<const Way> way() const { return way_; }
  const testing::FakeEngine& engine() const { return *engine_; }
  const testing::FakeDisk& disk() const { return disk_; }
  testing::FakeDisk* DiskOf(const std::string& path);
  agent::Host* agent() const;
  // REQUIRES: it has an agent.
  void PostToAgent(std::function<void()> task);
  model::Millis Now() const;
  // Prints only with KEELSON_SIM_LOG.
  void Log(const std::string& text) const;

 private:
  class EngineLink;
  class HostSensors;
  struct Agent;

  client::Future<engine::Reply> AskEngine(const std::shared_ptr<AgentLoop>& loop,
                                          engine::Request request);
  void Print(const std::string& text) const;
  void CheckRequest(const engine::Request& request) const;
  void TellAgent(const std::string& container, bool started);
  // A program that is broken ends soon after its start.
  void EndIfBroken(const std::string& container);
  // As `kvagent net` does, a process of its own.
  void EndOverdue();

  SimCluster& cluster_;
  Rules& rules_;
  const std::string name_;
  const int64_t clock_ppm_;
  const int64_t clock_ahead_;  // ms
  const std::shared_ptr<AgentLoop> machine_;
  const std::unique_ptr<testing::FakeEngine> engine_;
  testing::FakeDisk disk_;
  const std::shared_ptr<Way> way_ = std::make_shared<Way>();
  std::shared_ptr<Agent> agent_;
  std::optional<testing::FakeEngine::Storage> unmounted_;
  int64_t capacity_ = int64_t{1} << 35;  // For the files of volumes.
  int boots_ = 1;
  bool has_power_ = true;
  bool paused_ = false;
  bool disk_full_ = false;
  bool engine_stopped_ = false;
  int engine_stops_ = 0;
  std::function<void()> on_engine_killed_;
  std::set<std::string> cut_peers_;
  Instant hangs_until_{};
  Instant engine_busy_until_{};
};

}  // namespace keelson::sim
