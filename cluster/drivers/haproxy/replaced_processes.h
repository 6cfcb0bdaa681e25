// The processes that a reload has replaced. They keep their open requests for up to a day, but no
// longer have a socket for commands, so the kernel ends their connections to a vanished host.
#pragma once

#include <map>
#include <set>
#include <string>

#include "cluster/net/ports/silence_watch.h"

namespace keelson::haproxy {

// One thread at a time.
class ReplacedProcesses {
 public:
  using Targets = std::map<std::string, net::SilenceWatch::Target>;  // By address.

  // `busy` has the servers to which the process has open requests.
  void Add(int process, Targets busy) { busy_[process] = std::move(busy); }
  // Those of the processes that still run.
  Targets BusyTargets();
  // Blocks. It does nothing on a kernel without CONFIG_INET_DIAG_DESTROY.
  void EndConnectionsTo(const std::set<std::string>& silent);

 private:
  std::map<int, Targets> busy_;
};

}  // namespace keelson::haproxy
