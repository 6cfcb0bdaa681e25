// The sensors of a real host.
#pragma once

#include "cluster/agent/monitors/sensors.h"

namespace keelson::agent {

class SystemSensors final : public Sensors {
 public:
  explicit SystemSensors(uint16_t dns_port) : dns_port_(dns_port) {}

  Processes ProcessesOf(const std::set<std::string>& containers) override;
  Processes Kill(const Processes& processes) override;
  absl::StatusOr<DiskSpace> SpaceAt(const std::string& path) override;
  absl::StatusOr<std::vector<PingResult>> Ping(const std::vector<PingTarget>& targets) override;
  absl::Status CreateProbeTarget(const HostSubnet& subnet, int64_t mtu) override;
  absl::StatusOr<DnsResult> QueryDns(const HostSubnet& subnet) override;

 private:
  const uint16_t dns_port_;
};

}  // namespace keelson::agent
