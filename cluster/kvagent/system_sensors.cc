#include "cluster/kvagent/system_sensors.h"

#include <sys/statvfs.h>

#include <cerrno>
#include <csignal>

#include "base/try.h"
#include "cluster/net/commands.h"
#include "cluster/net/dns/dns_probe.h"
#include "cluster/net/links/container_end.h"
#include "cluster/net/links/ping.h"
#include "cluster/net/links/probe_target.h"

namespace keelson::agent {

Processes SystemSensors::ProcessesOf(const std::set<std::string>& containers) {
  return net::ProcessesOf(containers);
}

Processes SystemSensors::Kill(const Processes& processes) {
  Processes killed;
  for (const auto& [process, container] : net::ProcessesOf(ContainersOf(processes))) {
    if (processes.contains(process) && ::kill(process, SIGKILL) == 0) killed[process] = container;
  }
  return killed;
}

absl::StatusOr<DiskSpace> SystemSensors::SpaceAt(const std::string& path) {
  struct statvfs system {};
  if (::statvfs(path.c_str(), &system) != 0) return absl::ErrnoToStatus(errno, path);
  // The blocks that are reserved for root do not count, since most containers cannot use them.
  return DiskSpace{
      .bytes = static_cast<int64_t>(system.f_blocks * system.f_frsize),
      .free_bytes = static_cast<int64_t>(system.f_bavail * system.f_frsize),
      .inodes = static_cast<int64_t>(system.f_files),
      .free_inodes = static_cast<int64_t>(system.f_favail),
      .reserved_bytes = static_cast<int64_t>((system.f_bfree - system.f_bavail) * system.f_frsize)};
}

absl::StatusOr<std::vector<PingResult>> SystemSensors::Ping(
    const std::vector<PingTarget>& targets) {
  constexpr size_t kSmallPacket = 64;
  std::vector<net::Echo> echoes;
  for (const PingTarget& target : targets) {
    echoes.push_back({target.address, kSmallPacket});
    echoes.push_back({target.address, static_cast<size_t>(target.mtu)});
  }
  KEELSON_TRY_VALUE(answered, net::Ping(echoes, std::chrono::seconds(1)));
  std::vector<PingResult> results;
  for (size_t small = 0; small < echoes.size(); small += 2) {
    results.push_back(answered[small + 1] ? PingResult::kOk
                      : answered[small]   ? PingResult::kOnlySmallPackets
                                          : PingResult::kNoResponse);
  }
  return results;
}

absl::Status SystemSensors::CreateProbeTarget(const HostSubnet& subnet, int64_t mtu) {
  net::SystemCommands commands;
  return net::CreateProbeTarget(commands, {}, {subnet.ProbeAddress(), subnet.Gateway(), mtu});
}

absl::StatusOr<DnsResult> SystemSensors::QueryDns(const HostSubnet& subnet) {
  const auto server = net::SocketAddress::Of(subnet.Gateway(), dns_port_);
  if (!server) return absl::InvalidArgumentError("the host's subnet has no gateway");
  KEELSON_TRY_VALUE(responses, net::ProbeNameServer(*server));
  if (responses.to_probe_target) return DnsResult::kOk;
  return responses.to_host ? DnsResult::kBlocked : DnsResult::kNoResponse;
}

}  // namespace keelson::agent
