// Lets the containers' packets through the firewall rules of the engine, firewalld and ufw.
//
// A packet must pass every table, so Keelson's own table cannot accept what another table drops.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/net/ipv4.h"
#include "cluster/net/links/interfaces.h"

namespace keelson::net {

class Commands;
struct NetworkState;

inline constexpr char kEngineTable[] = "docker-bridges";  // of Docker's nftables backend
inline constexpr char kFirewalldTable[] = "firewalld";

// One thread at a time; every call blocks.
class EngineFirewall {
 public:
  EngineFirewall(Commands& commands, Interfaces interfaces, uint16_t dns_port);

  // Adds the rules that are missing. Continues after a failure, and returns all problems.
  std::vector<std::string> Reconcile(const NetworkState& state);
  // Whether the last Reconcile has written to iptables.
  bool changed_iptables() const { return changed_iptables_; }

  // Removes the rules from iptables. The others end with the engine's network and the device.
  void Remove();

 private:
  using Lines = std::vector<std::string>;

  enum class Backend { kUnknown, kIptables, kNftables };

  Lines ListIptables(const char* table);
  absl::Status RestoreIptables(const char* table, const Lines& commands);
  Lines MissingRawRules(const Subnet& subnet, const std::string& device);
  Lines MissingUserRules(const Lines& listed) const;
  Lines DnsRuleChanges(const Lines& listed, const Subnet& subnet) const;
  bool HasEngineRules(const Lines& listed) const;
  Lines FallbackRules();
  Lines FallbackChanges(const Lines& listed);
  absl::Status OpenEngineTable(const Subnet& subnet, const std::string& device);
  absl::Status JoinFirewalldZone(const std::string& device);

  Commands& commands_;
  const Interfaces interfaces_;
  const uint16_t dns_port_;
  bool changed_iptables_ = false;
  bool has_tunnel_ = false;              // in the last state
  Backend backend_ = Backend::kUnknown;  // remembered, because a flush removes the evidence
};

}  // namespace keelson::net
