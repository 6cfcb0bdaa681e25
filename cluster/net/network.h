// The process `kvagent net`: the network between hosts, its firewall, DNS, and published ports.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "cluster/net/links/interfaces.h"

namespace keelson::net {

class Commands;
class KernelTables;

struct NetworkOptions {
  // Where the agent tells this process what is wanted: cluster/README.md.
  std::string control_socket = "/run/keelson/net.sock";
  // Holds the last state for the next start.
  std::string state_file = "/var/lib/keelson/net.json";
  // Which containers may run until when: watchdog.h.
  std::string guard_file = "/run/keelson/exclusive.json";
  Interfaces interfaces = {};
  uint16_t dns_port = 53;
  // Threads that carry published TCP connections; 0: one a core.
  int relay_threads = 0;
  // Receives what people should read, one sentence without a newline at a time, from any thread.
  std::function<void(std::string_view line)> log = nullptr;
  // Runs ip, nft and iptables; nullptr: the system's own.
  Commands* commands = nullptr;
  // Reaches the firewall without those programs; nullptr: the kernel's own.
  KernelTables* tables = nullptr;
};

// Serves until SIGTERM or SIGINT, until another process has taken over its sockets and the last
// connection has ended, or until RemoveNetwork. If a process already serves at `control_socket`,
// takes over from that process. Call it once in a process, before other threads start.
absl::Status RunNetwork(const NetworkOptions& options);

// Blocks for as long as a process of this build serves as `options` say, and returns whether one
// did. If not, it is time to start one: it takes over from any other.
bool AwaitEndOfService(const NetworkOptions& options);

// Ends the process at `control_socket`, and removes the devices, routes, rules and files that it
// made. The bridge belongs to the engine: whoever made that network removes it. Succeeds if there
// is nothing to remove.
absl::Status RemoveNetwork(const NetworkOptions& options);

}  // namespace keelson::net
