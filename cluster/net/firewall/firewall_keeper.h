// Keeps our tables of nftables as the state wants them.
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"
#include "cluster/net/firewall/firewall.h"

namespace keelson::net {

class Commands;

// Our tables and settings in the kernel, as far as they are reached without a program.
class KernelTables {
 public:
  virtual ~KernelTables() = default;

  // Returns how many transactions have changed our tables since the previous call, if it is known.
  // A listing shows a change too, but grows with the cluster.
  virtual std::optional<int> TakeTransactionCount() = 0;
  // See client_source_rule.h.
  virtual absl::Status AddClientSourceRule() = 0;
  // See flush_guard.h.
  virtual absl::StatusOr<OwnedFd> CreateFlushGuard(const Subnet& subnet) = 0;
  // Sets net.ipv4.ip_forward again if it was on at an earlier call. Docker sets it only at its
  // start, and a `sysctl --system` may reset it. A host that has never forwarded stays as it is.
  virtual absl::Status RestoreForwarding() = 0;
};

// One thread at a time; every call blocks.
class FirewallKeeper {
 public:
  enum class Found { kIntact, kDamaged };

  FirewallKeeper(Commands& commands, KernelTables& tables, Interfaces interfaces);

  // Returns how the tables were found. Damaged or unknown tables are replaced as a whole.
  absl::StatusOr<Found> Reconcile(const NetworkState& state,
                                  const std::optional<std::string>& bridge_mac);
  // Lists the tables. Until they change, a transaction that leaves them as they are is no damage.
  void RecordListing();
  absl::Status Remove();
  // Whether the last Reconcile has succeeded.
  bool is_applied() const { return applied_.has_value(); }

 private:
  struct Inputs {
    NetworkState state;
    std::optional<std::string> bridge_mac;
  };

  absl::StatusOr<Found> Write(const NetworkState& state,
                              const std::optional<std::string>& bridge_mac);
  bool IsIntact();
  std::string ChangeBetween(Inputs from, Inputs to) const;
  absl::StatusOr<std::string> List();

  Commands& commands_;
  KernelTables& tables_;
  const Interfaces interfaces_;
  FlowTimeouts timeouts_ = FlowTimeouts::kDefault;  // of the present tables
  std::optional<Inputs> applied_;       // what the tables were made from, if that went well
  std::optional<std::string> listing_;  // what nft showed of them
};

}  // namespace keelson::net
