#include "cluster/api/host_channels.h"

#include <grpcpp/channel.h>
#include <grpcpp/create_channel.h>

#include <algorithm>
#include <chrono>

#include "absl/strings/str_cat.h"
#include "client/keelson/detour.h"
#include "client/keelson/host_credentials.h"

namespace keelson::api {
namespace {

using SteadyClock = std::chrono::steady_clock;

grpc::ChannelArguments ArgumentsFor(const HostAddress& host) {
  grpc::ChannelArguments arguments;
  // Otherwise a new channel would share the connection of the one that it replaces.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // A transparent retry may continue a stream after a failed write, which ends an upload early.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  // Agents are reached directly, as members are, whatever https_proxy says.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetSslTargetNameOverride(client::HostServerName(host.name));
  return arguments;
}

std::string TargetFor(const HostAddress& host) {
  const auto detour =
      client::DetourTo(host.address, {.server_name = client::HostServerName(host.name)});
  return detour ? "unix:" + *detour : host.address;
}

// Returns the first channel that connects, or null if all fail or the deadline passes. Each round
// starts one more channel, so that a large cluster does not get a connection to every host.
HostChannels::Channel FirstReady(const std::vector<HostChannels::Channel>& channels,
                                 SteadyClock::time_point deadline) {
  constexpr std::chrono::milliseconds kRound{20};
  for (size_t round = 1;; ++round) {
    const size_t started = std::min(round, channels.size());
    std::pair<grpc::Channel*, grpc_connectivity_state> pending = {nullptr, GRPC_CHANNEL_IDLE};
    for (size_t i = 0; i < started; ++i) {
      const grpc_connectivity_state state = channels[i]->GetState(/*try_to_connect=*/true);
      if (state == GRPC_CHANNEL_READY) return channels[i];
      if (state != GRPC_CHANNEL_TRANSIENT_FAILURE) pending = {channels[i].get(), state};
    }
    const bool all_failed = pending.first == nullptr && started == channels.size();
    if (all_failed || SteadyClock::now() >= deadline) return nullptr;
    if (pending.first == nullptr) continue;
    pending.first->WaitForStateChange(pending.second, std::chrono::system_clock::now() + kRound);
  }
}

}  // namespace

HostChannels::HostChannels(const client::TlsOptions& tls, GatewayLookup find_gateways)
    : credentials_(client::CallHosts(tls)), find_gateways_(std::move(find_gateways)) {}

HostChannels::Channel HostChannels::To(const HostAddress& host, absl::Duration timeout) {
  constexpr std::chrono::milliseconds kHeadStart{300};
  Channel direct = Direct(host);
  if (!find_gateways_) return direct;
  if (Channel relayed = ReadyRelayed(host)) return relayed;
  const SteadyClock::time_point deadline = SteadyClock::now() + absl::ToChronoMilliseconds(timeout);
  if (FirstReady({direct}, std::min(SteadyClock::now() + kHeadStart, deadline))) return direct;
  std::vector<Channel> candidates = {direct};
  Channel at_public_address;
  for (const HostAddress& other : Gateways()) {
    if (other.name != host.name) {
      candidates.push_back(Direct(other));
    } else if (other.address != host.address) {
      at_public_address = Direct(other);
      candidates.insert(candidates.begin() + 1, at_public_address);
    }
  }
  Channel gateway = FirstReady(candidates, deadline);
  if (gateway == nullptr || gateway == direct) return direct;
  if (gateway == at_public_address) {
    const std::lock_guard lock(mutex_);
    relayed_[host.name].channel = gateway;
    return gateway;
  }
  Channel relayed = FirstReady({NewRelayed(host, std::move(gateway))}, deadline);
  return relayed != nullptr ? relayed : direct;
}

HostChannels::Channel HostChannels::Direct(const HostAddress& host) {
  const std::lock_guard lock(mutex_);
  auto& [incarnation, channel] = direct_[absl::StrCat(host.name, "@", host.address)];
  if (std::exchange(incarnation, host.incarnation) != host.incarnation || channel == nullptr) {
    channel = grpc::CreateCustomChannel(TargetFor(host), credentials_, ArgumentsFor(host));
  }
  return channel;
}

HostChannels::Channel HostChannels::ReadyRelayed(const HostAddress& host) {
  const std::lock_guard lock(mutex_);
  const auto found = relayed_.find(host.name);
  if (found == relayed_.end()) return nullptr;
  const Channel& channel = found->second.channel;
  return channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY ? channel : nullptr;
}

HostChannels::Channel HostChannels::NewRelayed(const HostAddress& host, Channel gateway) {
  const grpc::ChannelArguments arguments = ArgumentsFor(host);
  const std::lock_guard lock(mutex_);
  Relayed& relayed = relayed_[host.name];
  if (relayed.port == nullptr) relayed.port = std::make_unique<RelayPort>(host.name);
  const std::string target = relayed.port->Through(std::move(gateway));
  relayed.channel = grpc::CreateCustomChannel(target, credentials_, arguments);
  return relayed.channel;
}

std::vector<HostAddress> HostChannels::Gateways() {
  const std::lock_guard lock(gateways_mutex_);
  if (gateways_.empty()) gateways_ = find_gateways_();
  return gateways_;
}

HostChannels::Channel HostChannels::NewWatched(const HostAddress& host) const {
  grpc::ChannelArguments arguments = ArgumentsFor(host);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 5000);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 10000);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  return grpc::CreateCustomChannel(TargetFor(host), credentials_, arguments);
}

}  // namespace keelson::api
