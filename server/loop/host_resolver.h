// Resolves the host names of peers. Asio's resolver has one thread for all names, so one name
// without a response would hold up the others.
#pragma once

#include <asio/io_context.hpp>
#include <asio/ip/address.hpp>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/loop/asio_loop.h"

namespace keelson::server {

// Each loop has one, which ends with it. Loop thread only.
class HostResolver final : public asio::io_context::service {
 public:
  using Addresses = std::vector<asio::ip::address>;
  using Done = std::function<void(const absl::StatusOr<Addresses>&)>;

  static HostResolver& Of(AsioLoop& loop);

  // Calls `done` in a later turn. Only resolv.conf limits the time. Concurrent calls for one host
  // share a lookup. Errors: NotFound if the name does not exist, and Unavailable otherwise.
  void Resolve(const std::string& host, Done done);
  // Returns the addresses in the name server's last response.
  const Addresses& LastKnown(const std::string& host) { return hosts_[host].addresses; }

  // For asio::use_service.
  static inline asio::io_context::id id;
  explicit HostResolver(asio::io_context& context);
  // Drops the results of running lookups, without waiting for them.
  void shutdown() override;

 private:
  struct Host {
    Addresses addresses;
    std::vector<Done> waiting;  // not empty while a lookup runs
  };
  struct Inbox;

  void Finish(const std::string& host, const absl::StatusOr<Addresses>& result);

  const std::shared_ptr<Inbox> inbox_;
  std::map<std::string, Host> hosts_;
};

}  // namespace keelson::server
