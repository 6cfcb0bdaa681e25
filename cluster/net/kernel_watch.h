// Reports changes of the kernel's network: devices, routes and firewall rules.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "cluster/net/events.h"
#include "cluster/net/interfaces.h"

namespace keelson::net {

// Loop thread only. The changes that this process makes itself may be reported too.
class KernelWatch {
 public:
  struct Events {
    // Something that the data plane depends on may have been changed or removed.
    std::function<void()> disturbed = {};
    // A container may have joined or left the bridge.
    std::function<void()> containers_changed = {};
  };

  KernelWatch(asio::io_context& loop, Interfaces interfaces, Events events);

  // After an error, the sources that could be opened are still watched.
  absl::Status Start();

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

}  // namespace keelson::net
