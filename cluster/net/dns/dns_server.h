// The nameserver of this host's containers, at the address of their bridge, by UDP and TCP.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "cluster/net/dns/dns_desk.h"
#include "cluster/net/dns/dns_forwarder.h"
#include "cluster/net/ports/port_problem.h"
#include "cluster/net/process/socket_stock.h"

namespace asio {
class io_context;
}

namespace keelson::net {

class Alarm;
class WatchedSocket;

// Owned by the loop's thread.
class DnsServer {
 public:
  // A server for other machines listens where the state says, if anywhere.
  DnsServer(asio::io_context& loop, SocketStock& stock, uint16_t port,
            DnsClients clients = DnsClients::kContainers);
  ~DnsServer();

  // Opens the sockets, too, if they are missing or the bridge has another address now.
  void Use(std::shared_ptr<const DnsNames> names);

  void Use(ContainerNamespaces namespaces) { forwarder_.Use(std::move(namespaces)); }

  // Tries again what could not be opened.
  void OpenMissing();
  const std::vector<PortProblem>& problems() const { return problems_; }
  void AddSockets(std::vector<NamedSocket>& sockets) const;

  // Another process answers from now on; questions that this one has forwarded are still answered.
  void StopListening();
  size_t open() const { return forwarder_.open(); }

 private:
  struct Batch;
  struct Connection;

  void Listen(Protocol protocol);
  void ReadDatagrams();
  bool IsNew(Ipv4 asker) const;
  void Wait(std::string query, const SocketAddress& asker);
  void Forward(const std::string& query, const SocketAddress& asker);
  void Send(std::string_view answer, const SocketAddress& asker);
  void JudgeWaiting();
  void RefuseWaiting();
  void Accept();
  void ReadConnection(uint64_t number);
  bool AnswerFrames(uint64_t number, Connection& connection);
  void Reply(uint64_t number, std::string_view answer);

  asio::io_context& loop_;
  SocketStock& stock_;
  const DnsClients clients_;
  uint16_t port_;
  DnsDesk desk_;
  DnsForwarder forwarder_;
  std::shared_ptr<const DnsNames> names_;
  std::string ip_;
  std::vector<PortProblem> problems_;
  std::unique_ptr<WatchedSocket> udp_, tcp_;
  // Questions of containers that no state has told of yet.
  std::vector<std::pair<std::string, SocketAddress>> waiting_;
  std::unique_ptr<Alarm> refuse_waiting_;
  std::set<Ipv4> unmanaged_;  // askers that have waited for a state in vain
  const std::unique_ptr<Batch> batch_;
  std::unordered_map<uint64_t, std::unique_ptr<Connection>> connections_;
  uint64_t last_connection_ = 0;
};

}  // namespace keelson::net
