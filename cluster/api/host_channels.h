// The connections of a HostClient. Each is direct, or else leads through the agent of another host.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "cluster/api/host_client.h"
#include "cluster/api/relay_port.h"

namespace keelson::api {

// Any thread.
class HostChannels {
 public:
  using Channel = std::shared_ptr<grpc::Channel>;

  HostChannels(const client::TlsOptions& tls, GatewayLookup find_gateways);

  // With gateways, it blocks for up to `timeout` while it looks for a path. If it finds none, it
  // returns the direct channel, whose calls then report the cause.
  Channel To(const HostAddress& host, absl::Duration timeout);

  // A direct connection of its own, whose calls fail if the agent stops responding to pings.
  Channel NewWatched(const HostAddress& host) const;

 private:
  struct Relayed {
    std::unique_ptr<RelayPort> port = {};
    Channel channel = {};
  };

  Channel Direct(const HostAddress& host);
  Channel ReadyRelayed(const HostAddress& host);
  Channel NewRelayed(const HostAddress& host, Channel gateway);
  std::vector<HostAddress> Gateways();

  const std::shared_ptr<grpc::ChannelCredentials> credentials_;
  const GatewayLookup find_gateways_;
  std::mutex mutex_;  // guards the channels
  // By name and address: the incarnation, and the channel to it.
  std::map<std::string, std::pair<int64_t, Channel>> direct_;
  std::map<std::string, Relayed> relayed_;  // By name.

  std::mutex gateways_mutex_;          // Calls to several hosts share one lookup.
  std::vector<HostAddress> gateways_;  // Empty until a lookup has found some.
};

}  // namespace keelson::api
