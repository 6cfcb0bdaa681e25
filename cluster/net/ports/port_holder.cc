#include "cluster/net/ports/port_holder.h"

#include <unistd.h>

#include <cerrno>
#include <map>
#include <set>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "cluster/net/ports/listeners.h"

namespace keelson::net {

std::string HolderOf(Protocol protocol, uint16_t port, const std::string& proc) {
  std::set<std::string> sockets;
  for (const Listener& listener : ListenersOf(proc)) {
    if (listener.port == port && listener.protocol == TextOf(protocol)) {
      sockets.insert(listener.socket);
    }
  }
  if (sockets.empty()) return "";
  const std::map<std::string, int> holders = ProcessesWith(sockets, proc);
  if (holders.empty()) return "";
  // This process's DNS server may have the port, too.
  int process = holders.begin()->second;
  for (const auto& [socket, holder] : holders) {
    if (process == ::getpid()) process = holder;
  }
  return absl::StrCat(ProgramOf(process, proc), " (process ", process, ")");
}

std::string Explain(const PortProblem& problem) {
  if (problem.error != EADDRINUSE) return std::generic_category().message(problem.error);
  const std::string holder = HolderOf(problem.protocol, problem.port);
  return absl::StrCat("held by ", holder.empty() ? "another program" : holder);
}

}  // namespace keelson::net
