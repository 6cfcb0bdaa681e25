// Forwards queries to name servers outside the cluster.
//
// The servers are asked in their order, each a second after the one before it, and each has four
// seconds to respond, as in Docker. The first address wins. "No such name" counts only once the
// earlier servers have failed, because they may know private names that the later ones do not.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "cluster/net/dns/dns_desk.h"
#include "cluster/net/dns/resolv_conf.h"
#include "cluster/net/links/container_namespaces.h"
#include "cluster/net/network_state.h"

namespace asio {
class io_context;
}

namespace keelson::net {

// Owned by the loop's thread.
class DnsForwarder {
 public:
  // `answer` is "" if no name server gave one.
  using Done = std::function<void(std::string answer)>;

  explicit DnsForwarder(asio::io_context& loop);
  ~DnsForwarder();

  void Use(const NetworkState& state);
  // A container's own name servers are asked from its namespace, as Docker does: they may be on its
  // loopback interface, or behind its tunnel.
  void Use(ContainerNamespaces namespaces);

  // Asks by the asker's transport, so a truncated answer makes the asker come again by TCP.
  void Ask(std::string_view query, Ipv4 asker, DnsDesk::Transport transport, Done done);

  // The number of queries without an answer yet.
  size_t open() const { return unanswered_; }

 private:
  struct Exchange;
  struct Question;
  struct Nameserver {
    NameserverAddress where;
    std::chrono::steady_clock::time_point silent_until = {};
  };
  // Shared with the open questions, which outlive a change of the state.
  using Nameservers = std::vector<std::shared_ptr<Nameserver>>;

  static Nameservers Updated(const Nameservers& known, const std::vector<std::string>& texts,
                             const std::vector<Ipv4>& excluded);
  void OnTick(uint64_t number);
  void Connect(uint64_t number, size_t index);
  void Send(uint64_t number, size_t index);
  void Read(uint64_t number, size_t index);
  void Advance(uint64_t number);

  asio::io_context& loop_;
  Nameservers of_host_;
  std::map<Ipv4, Nameservers> of_containers_;
  ContainerNamespaces namespaces_;
  std::unordered_map<uint64_t, std::unique_ptr<Question>> questions_;
  size_t unanswered_ = 0;
  uint64_t last_number_ = 0;
  std::random_device random_;
};

}  // namespace keelson::net
