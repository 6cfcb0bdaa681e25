// The published ports of the cluster, on this host.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cluster/net/events.h"
#include "cluster/net/network_state.h"
#include "cluster/net/ports/client_address.h"
#include "cluster/net/ports/port_problem.h"
#include "cluster/net/ports/relay_pool.h"
#include "cluster/net/ports/silence_watch.h"
#include "cluster/net/process/socket_stock.h"

namespace keelson::net {

// Owned by the loop's thread.
class FrontDoor {
 public:
  // As RelayPool: 0 threads mean one a core.
  FrontDoor(asio::io_context& loop, SocketStock& stock, int relay_threads);
  ~FrontDoor();

  // Opens and closes what differs. Open connections go on, whatever becomes of port and target,
  // unless the target's host stops responding.
  void Use(const NetworkState& state);

  // Ports that could not be opened. They are tried again every few seconds.
  std::vector<PortProblem> problems() const;
  void AddSockets(std::vector<NamedSocket>& sockets) const;

  // Another process answers from now on.
  void StopListening();
  size_t open() const;

 private:
  struct Port;

  void Open(Port& port);
  void OpenMissing();
  void Accept(Port& port);
  void EndSilentConnections();

  asio::io_context& loop_;
  SocketStock& stock_;
  RelayPool relays_;
  ClientAddresses clients_;
  std::map<std::string, std::unique_ptr<Port>> ports_;  // by SocketName
  Alarm retry_;
  // Those of TCP ports on other hosts, also after they have left, while they have connections.
  std::set<std::shared_ptr<Target>> watched_;
  SilenceWatch silence_;
  Alarm watch_;
  bool is_watching_ = false;
  OwnedFd spare_;  // given up for a moment when no file can be opened any more
};

}  // namespace keelson::net
