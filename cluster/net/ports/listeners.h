// Who listens on this machine's ports, from the tables in /proc.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace keelson::net {

struct Listener {
  std::string protocol;  // "tcp" or "udp"
  uint16_t port = 0;
  std::string socket;  // as links in /proc/PID/fd name it: "socket:[4711]"
  friend bool operator==(const Listener&, const Listener&) = default;
};

// In the network namespace of this process. Sockets of the kernel itself are among them.
std::vector<Listener> ListenersOf(const std::string& proc);

// The processes that have the sockets open, by socket. Looks at every open file of the machine:
// some milliseconds for each hundred processes.
std::map<std::string, int> ProcessesWith(const std::set<std::string>& sockets,
                                         const std::string& proc);

// "nginx"; "" if the process is gone.
std::string ProgramOf(int process, const std::string& proc);

}  // namespace keelson::net
