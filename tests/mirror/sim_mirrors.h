// Gives simulated hosts the product's mirrors on the model of DRBD, lets their containers write,
// and checks that no acknowledged write is lost.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/mirror/context.h"
#include "tests/hosts/sim_host.h"
#include "tests/mirror/drbd_model.h"

namespace keelson::sim {

class SimMirrors {
 public:
  using Hosts = std::vector<std::unique_ptr<SimHost>>;

  // Construct it before the agents start. All arguments outlive it.
  SimMirrors(SimCluster& cluster, Rules& rules, Hosts& hosts);

  // If set, volumes may enter and leave mirrors. The callee then checks their contents, and this
  // object checks each mirror as a whole.
  std::function<void(SimHost& host, const std::string& volume)> on_acknowledged;
  const testing::FakeDisk& file_systems() const { return file_systems_; }
  bool HasCompleteImage(const std::string& mirror);

  testing::DrbdModel& drbd() { return drbd_; }
  testing::ModelHost& KernelOf(const SimHost& host) { return drbd_.HostAt(host.address()); }
  size_t AcknowledgedOn(const std::string& volume) { return acknowledged_[volume].size(); }
  // A user has given up the writes so far.
  void Forgive() { acknowledged_.clear(); }

  // Empty if each volume has two equal copies with all its writes, and no other image is left.
  std::string Trouble();

 private:
  struct Extension;

  client::Future<client::Done> Drive(SimHost& host, const client::EventLoop& loop,
                                     mirror::DriverCall call);
  void RunHandler(SimHost& host, const std::string& resource, testing::ModelDevice::Done respond);
  testing::ModelDevice& DeviceOf(const SimHost& host, const std::string& mirror);
  void Tick();
  void RunContainers(SimHost& host);
  void OnAcknowledged(SimHost& host, const std::string& mirror, const std::string& volume,
                      int64_t number);
  bool HasAllWrites(const testing::ModelDevice& device, const std::string& volume);
  model::Millis Now() const { return 1'800'000'000'000 + cluster_.world().now().nanos / 1'000'000; }

  SimCluster& cluster_;
  Rules& rules_;
  Hosts& hosts_;
  testing::DrbdModel drbd_;
  testing::FakeDisk file_systems_;
  std::map<std::string, std::set<std::shared_ptr<AgentLoop>>> handlers_;  // By host.
  std::map<std::string, std::vector<int64_t>> acknowledged_;              // By volume, ascending.
  std::map<std::string, std::string> last_writer_;                        // By volume.
  int64_t last_number_ = 0;
};

}  // namespace keelson::sim
