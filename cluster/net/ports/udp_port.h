// A published UDP port: each client's datagrams go to one container, and its answers back.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "base/owned_fd.h"
#include "cluster/net/events.h"
#include "cluster/net/ports/targets.h"
#include "cluster/net/socket_address.h"

namespace keelson::net {

// Owned by the loop's thread.
class UdpPort {
 public:
  // Returns the source that the container is to see of a client, if not the host.
  using ShownFor = std::function<std::optional<Ipv4>(const SocketAddress& client)>;

  UdpPort(asio::io_context& loop, OwnedFd socket, std::shared_ptr<TargetList> targets,
          ShownFor shown_for);
  ~UdpPort();

  void UseProxyProtocol(bool use) { proxy_protocol_ = use; }
  int fd() const { return socket_.fd(); }
  // Takes no more datagrams of clients; answers still go back.
  void StopReading() { socket_.StopReading(); }
  size_t open() const { return flows_.size(); }

 private:
  struct Flow;
  struct Datagram;

  void ReadClients();
  void Deliver(const Datagram& datagram);
  Flow* Open(const Datagram& datagram);
  void ReadTarget(const std::string& client);
  void OnTargetError(Flow& flow, int error);
  void Touch(Flow& flow);
  void Close(Flow& flow);
  void Sweep();

  asio::io_context& loop_;
  const std::shared_ptr<TargetList> targets_;
  const ShownFor shown_for_;
  uint16_t flow_number_;  // of the newest flow; the first is random, unlike another process's
  bool proxy_protocol_ = false;
  std::unordered_map<std::string, std::unique_ptr<Flow>> flows_;  // by the client's address
  std::list<Flow*> by_use_;  // the flow that has been idle for longest comes first
  Alarm sweep_;
  WatchedSocket socket_;
};

}  // namespace keelson::net
