// Docker's network driver `keelson`, by the remote driver protocol of libnetwork. An endpoint is a
// veth pair into the host's bridge, with an address from the agent's pool.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/drivers/engine/docker.h"
#include "cluster/net/commands.h"

namespace keelson::discovery {

// Any thread; every call blocks. It has no state of its own.
struct NetworkPlugin {
  struct Bridge {
    std::string gateway;
    int64_t mtu;
  };

  const engine::Docker& docker;
  net::Commands& commands;
  std::function<absl::StatusOr<Bridge>()> bridge;
  // As those of ForeignContainers.
  std::function<absl::StatusOr<std::string>(const std::string& endpoint,
                                            const std::optional<std::string>& network)>
      reserve;
  std::function<void(const std::string& endpoint)> release;
  // Delays the start of the endpoint's container until its DNS works, for some seconds at most.
  std::function<void(const std::string& endpoint)> await_dns;

  // Returns the JSON of the response, which may report an error, or nothing for an unknown method.
  std::optional<std::string> Respond(const std::string& path, const std::string& body) const;
};

}  // namespace keelson::discovery
