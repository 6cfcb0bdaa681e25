// Reports changes of the kernel's network: devices, routes and firewall rules.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "cluster/net/events.h"
#include "cluster/net/firewall/firewall_keeper.h"
#include "cluster/net/links/interfaces.h"

namespace keelson::net {

// Loop thread only. The changes that this process makes itself may be reported too.
class KernelWatch {
 public:
  struct Events {
    // The firewall rules, the forwarding or the bridge may have changed.
    std::function<void()> disturbed = {};
    // A device or a route that leads to other hosts may have changed.
    std::function<void()> paths_disturbed = {};
    // A container may have joined or left the bridge.
    std::function<void()> containers_changed = {};
  };

  KernelWatch(asio::io_context& loop, Interfaces interfaces, Events events);

  // After an error, the sources that could be opened are still watched.
  absl::Status Start();

  // Call this after a write to iptables. If a flush undoes the write before the next poll, that
  // poll would otherwise see no change.
  void ForgetLegacyRules() { legacy_summary_.clear(); }

 private:
  void ReadLinks();
  void ReadRules();
  void PollLegacyRules();

  asio::io_context& loop_;
  const Interfaces interfaces_;
  const Events events_;
  std::unique_ptr<WatchedSocket> links_;
  std::unique_ptr<WatchedSocket> rules_;
  Alarm legacy_poll_;
  std::string legacy_summary_;
};

// The kernel queues the events of a transaction before `nft` exits. One thread at a time.
class NetlinkTables final : public KernelTables {
 public:
  NetlinkTables();

  std::optional<int> TakeTransactionCount() override;
  absl::Status AddClientSourceRule() override;
  absl::StatusOr<OwnedFd> CreateFlushGuard(const Subnet& subnet) override;
  absl::Status RestoreForwarding() override;

 private:
  const absl::StatusOr<OwnedFd> socket_;
  bool has_forwarded_ = false;
};

}  // namespace keelson::net
