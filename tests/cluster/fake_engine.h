// A Docker engine in memory, as far as agents use its API. engine_contract_test holds it against a
// real one.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/json_value.h"
#include "client/keelson/event_loop.h"
#include "cluster/drivers/engine/link.h"
#include "tests/cluster/fake_disk.h"
#include "tests/cluster/fake_images.h"

namespace keelson::testing {

// One thread. Answers come in the next turn of the loop.
class FakeEngine final : public engine::Link {
 public:
  explicit FakeEngine(client::EventLoop loop) : loop_(std::move(loop)) {}

  client::Future<engine::Reply> Send(engine::Request request) override;

  engine::Reply Answer(const engine::Request& request);

  // Gives each volume a directory. `disk` outlives the engine's last request.
  void SetDisk(FakeDisk* disk) { disk_ = disk; }
  static std::string PathOf(const std::string& volume) {
    return "/var/lib/docker/volumes/" + volume + "/_data";
  }

  FakeImages& images() { return images_; }
  // The machine has 2 GiB for each CPU.
  void SetCpus(int64_t cpus) { cpus_ = cpus; }

  // The machine reboots. Only containers with a matching restart policy run again.
  void Reboot();

  // All containers exit, as when an engine without live-restore stops.
  void HaltContainers();
  // One container exits, and its restart fails.
  void Halt(const std::string& id) { containers_.at(id).status = "exited"; }
  // The engine is back, and applies their restart policies. Returns the ids of those that run.
  std::vector<std::string> RestartHaltedContainers();

  // The engine is killed in the next start of a container, after the program has begun to run.
  // It is then away, and the container has a stray process.
  void SetDiesInNextStart(bool dies) { dies_in_start_ = dies; }
  // As agent::Sensors has them. Only stray processes may be killed.
  using Processes = std::map<int, std::string>;
  Processes ProcessesOf(const std::set<std::string>& ids) const;
  Processes Kill(const Processes& processes);
  // The process id by the id of its container, which may have been removed since.
  const std::map<std::string, int>& strays() const { return strays_; }

  // What happens by itself in containers.
  void Exit(const std::string& name, int64_t code);
  // The next container that is started has exited before any inspection.
  void ExitAtNextStart() { exits_at_start_ = true; }
  void Print(const std::string& name, const std::string& line);
  void SetHealth(const std::string& name, const std::string& status);

  // Programs that are run in containers end with `code` and print `output`.
  void EndProgramsWith(int64_t code, const std::string& output) {
    program_end_ = code;
    program_output_ = output;
  }
  // What was asked for to run them, and each stop of a container ("stop NAME"), in their order.
  const std::vector<std::string>& happened() const { return happened_; }

  // As long as it is away every request fails.
  void SetAway(bool away) { away_ = away; }
  bool is_away() const { return away_; }
  // While removals are held, a request to remove a container has no effect and no response.
  void HoldRemovals() { holds_removals_ = true; }
  void FinishRemovals();
  // The next request of this kind ("POST /containers/create") is answered with that.
  void FailNext(const std::string& kind, const engine::Reply& reply) { failures_[kind] = reply; }
  // The next request whose path ends in `suffix` takes effect, but its caller sees a timeout.
  void TimeOutNext(const std::string& suffix) { times_out_ = suffix; }

  struct Container {
    std::string id = {};
    std::string name = {};
    JsonValue body = {};  // as it was asked for
    std::string status = "created";
    std::string health = {};
    int64_t exit_code = 0;
    int64_t starts = 0;
    std::string log = {};    // in frames
    int64_t started_at = 0;  // by a clock that ticks at each start and exit
    int64_t finished_at = 0;
    int64_t network_namespace = 0;
  };
  // By name; null if there is none.
  const Container* Find(const std::string& name) const;
  // Whether the container runs in a network namespace that still has its devices.
  bool HasNetwork(const std::string& name) const;
  void SetClockBack() { clock_ -= 1000; }
  size_t size() const { return containers_.size(); }
  const std::map<std::string, Container>& containers() const { return containers_; }
  // By name, as they were asked for.
  const std::map<std::string, JsonValue>& networks() const { return networks_; }
  const std::vector<std::string>& asked() const { return asked_; }

  // Volumes by name. "CreatedAt" tells one from an earlier one of the same name.
  using Storage = std::map<std::string, JsonValue>;
  const Storage& volumes() const { return volumes_; }
  const JsonValue& AddVolume(JsonValue body);
  static std::set<std::string> VolumesOf(const Container& container);
  // The engine starts on another disk, which has no containers. Returns the former volumes.
  Storage SwapStorage(Storage other);

 private:
  engine::Reply OnContainers(const engine::Request& request, const std::vector<std::string>& path);
  engine::Reply OnNetworks(const engine::Request& request, const std::vector<std::string>& path);
  engine::Reply OnVolumes(const engine::Request& request, const std::vector<std::string>& path);
  engine::Reply Create(const engine::Request& request);
  engine::Reply Start(Container& container);
  bool CanJoinNetwork(const Container& container) const;
  void CountStart(Container& container);
  JsonValue Inspect(const Container& container) const;

  const client::EventLoop loop_;
  std::map<std::string, Container> containers_;  // by id
  FakeImages images_;
  std::map<std::string, JsonValue> networks_;
  Storage volumes_;
  FakeDisk* disk_ = nullptr;
  std::map<std::string, engine::Reply> failures_;
  std::optional<std::string> times_out_;
  std::vector<std::string> asked_;  // methods and paths
  int64_t cpus_ = 2;
  int64_t clock_ = 0;
  int64_t last_id_ = 0;
  int64_t last_volume_ = 0;
  int64_t program_end_ = 0;
  std::string program_output_;
  std::vector<std::string> happened_;
  std::vector<std::string> halted_;
  std::map<std::string, int> strays_;
  bool away_ = false;
  bool dies_in_start_ = false;
  bool exits_at_start_ = false;
  bool holds_removals_ = false;
  std::vector<std::pair<engine::Request, client::Promise<engine::Reply>>> held_removals_;
};

}  // namespace keelson::testing
