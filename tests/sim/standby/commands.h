// Starts the commands of `kvctl follow`, with their real code, and checks what they report.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kvctl/follow/forced_switch.h"
#include "kvctl/follow/switch.h"
#include "tests/sim/standby/kvctl_process.h"
#include "tests/sim/standby/mode_rules.h"

namespace keelson::sim {

class Commands {
 public:
  Commands(Site& first, Site& second, ModeRules& modes)
      : source_(&first), target_(&second), modes_(modes), cluster_(first.cluster) {}

  // The sides of the commands that start from now on.
  Site& source() const { return *source_; }
  Site& target() const { return *target_; }
  // A `kvctl follow` of the former direction keeps running until it ends by itself.
  void ExchangeSides();

  // Runs `kvctl follow` under a supervisor, until StopFollowing.
  void StartFollowing();
  void StopFollowing();
  // REQUIRES: StartFollowing was called.
  KvctlProcess& follower() const { return *follower_; }

  KvctlProcess& Switch();
  KvctlProcess& Abort();
  // Sets `result` if it succeeds.
  KvctlProcess& Force(std::optional<kvctl::follow::ForcedSwitch>* result);
  bool IsSwitchRunning() const { return running_switches_ > 0; }

  void KillAll();
  bool HaveAllEnded() const;

 private:
  using Side = kvctl::follow::Side;
  using Main = std::function<void(KvctlProcess&, Side& source, Side& target)>;

  KvctlProcess& Start(const std::string& name, Main main);
  KvctlProcess& StartSwitch(const std::string& name,
                            std::function<kvctl::follow::SwitchResult(Side&, Side&)> command);
  void OnFollowerEnded(KvctlProcess& process, const Site& target, const absl::Status& status);

  Site* source_;
  Site* target_;
  ModeRules& modes_;
  SimCluster& cluster_;
  std::vector<std::unique_ptr<KvctlProcess>> processes_;
  KvctlProcess* follower_ = nullptr;
  bool is_supervised_ = false;
  int running_switches_ = 0;
  bool have_overlapped_ = false;  // since the last moment without a running switch
};

}  // namespace keelson::sim
