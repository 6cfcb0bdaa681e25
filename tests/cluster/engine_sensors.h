// The sensors of a host that has nothing to measure but the processes of its FakeEngine.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/agent/monitors/sensors.h"
#include "tests/cluster/fake_engine.h"

namespace keelson::testing {

class EngineSensors final : public agent::Sensors {
 public:
  explicit EngineSensors(FakeEngine& engine) : engine_(engine) {}

  agent::Processes ProcessesOf(const std::set<std::string>& containers) override {
    return engine_.ProcessesOf(containers);
  }
  agent::Processes Kill(const agent::Processes& processes) override {
    return engine_.Kill(processes);
  }
  absl::StatusOr<agent::DiskSpace> SpaceAt(const std::string&) override { return NotMeasured(); }
  absl::StatusOr<std::vector<agent::PingResult>> Ping(
      const std::vector<agent::PingTarget>&) override {
    return NotMeasured();
  }
  absl::Status CreateProbeTarget(const agent::HostSubnet&, int64_t) override {
    return NotMeasured();
  }
  absl::StatusOr<agent::DnsResult> QueryDns(const agent::HostSubnet&) override {
    return NotMeasured();
  }

 private:
  static absl::Status NotMeasured() { return absl::UnimplementedError("not measured"); }

  FakeEngine& engine_;
};

}  // namespace keelson::testing
