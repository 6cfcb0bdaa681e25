#include "cluster/kvagent/peer_agents.h"

#include <algorithm>
#include <utility>

#include "cluster/api/image_client.h"
#include "cluster/api/layer_client.h"
#include "cluster/discovery/index_reads.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/kvagent/connection_drain.h"
#include "cluster/kvagent/log.h"
#include "cluster/model/platform.h"
#include "cluster/model/tunnel.h"

namespace keelson::agent {

PeerAgents::PeerAgents(const Parts& parts, std::string host, const client::TlsOptions& tls)
    : parts_(parts), host_(std::move(host)), client_(tls), layers_(parts.docker) {}

std::vector<api::HostAddress> PeerAgents::LivePeers() const {
  std::vector<api::HostAddress> peers;
  for (const auto& [name, host] : parts_.view.hosts()) {
    if (name == host_ || !host.live || !host.info) continue;
    peers.push_back(
        {name, *model::PeerAgentAddress(parts_.view, name), host.info->reporting_since});
  }
  return peers;
}

bool PeerAgents::IsReadyInStore(const std::string& address) const {
  const model::ClusterView::Tasks& tasks = parts_.view.tasks();
  return std::any_of(tasks.begin(), tasks.end(), [&address](const auto& entry) {
    const std::optional<model::TaskStatus>& status = entry.second.status;
    return status && status->address == address && status->ready();
  });
}

// Waits until the store has the container as not ready, then until the network of every host has
// applied that revision, and then for the connections that are still open.
client::Future<Done> PeerAgents::Drain(std::string address) {
  static constexpr absl::Duration kTimeout = absl::Seconds(3);
  constexpr absl::Duration kPollInterval = absl::Milliseconds(20);
  const client::EventLoop& loop = parts_.loop;
  const client::EventLoop::Instant deadline = loop.Now() + kTimeout;
  while (IsReadyInStore(address) && loop.Now() < deadline) KEELSON_AWAIT(loop.Sleep(kPollInterval));
  KEELSON_AWAIT_VALUE(audience,
                      discovery::AwaitUnready(parts_.store, parts_.view, host_, address, deadline));
  const int64_t revision = audience.revision;
  std::vector<client::Future<Done>> calls;
  for (const api::HostAddress& peer : LivePeers()) {
    if (audience.hosts && !audience.hosts->contains(peer.name)) continue;
    calls.push_back(parts_.workers.Run(
        [this, peer, revision] { return client_.AwaitNetwork(peer, revision, kTimeout); }));
  }
  absl::Status first_error;
  for (client::Future<Done>& call : calls) {
    KEELSON_AWAIT_RESULT(applied, std::move(call));
    first_error.Update(applied.status());
  }
  while (!parts_.has_applied(revision) && loop.Now() < deadline) {
    KEELSON_AWAIT(loop.Sleep(kPollInterval));
  }
  KEELSON_AWAIT(AwaitOpenConnections(parts_, host_, address));
  if (!first_error.ok()) co_return first_error;
  co_return Done();
}

std::map<std::string, std::string> PeerAgents::HostPlatforms() const {
  std::map<std::string, std::string> platforms;
  for (const auto& [name, host] : parts_.view.hosts()) {
    if (host.info && host.info->engine) platforms[name] = PlatformOf(*host.info->engine);
  }
  return platforms;
}

client::Future<std::vector<ImageCopy>> PeerAgents::FindCopies(const std::string& image) {
  return parts_.workers.Run([this, peers = LivePeers(), platforms = HostPlatforms(), image] {
    const auto differs = [&](const std::string& platform) {
      return platforms.contains(host_) && platform != platforms.at(host_);
    };
    std::vector<ImageCopy> copies;
    for (const api::HostAddress& peer : peers) {
      const auto found = api::FindImageOn(client_, peer, image);
      // A name may stand for one image per platform, and the peer has pulled its own.
      const bool is_foreign = !engine::IsImageId(image) && platforms.contains(peer.name) &&
                              differs(platforms.at(peer.name));
      if (is_foreign && (!found.ok() || differs(found->platform))) continue;
      if (found.ok() && !found->id.empty()) copies.push_back({peer.name, found->id});
      // An agent of an earlier version can only send the image.
      if (absl::IsUnimplemented(found.status())) copies.push_back({peer.name, image});
    }
    return absl::StatusOr<std::vector<ImageCopy>>(std::move(copies));
  });
}

client::Future<std::string> PeerAgents::LoadCopy(const ImageCopy& copy,
                                                 const engine::ImageProgress& progress) {
  api::HostAddress from;
  for (const api::HostAddress& peer : LivePeers()) {
    if (peer.name == copy.host) from = peer;
  }
  return parts_.workers.Run([this, from, copy, progress] {
    auto id = api::FetchImageFrom(client_, from, copy.id, layers_, progress);
    if (id.ok()) {
      Info("copied an image from another host",
           JsonObject().Text("image", copy.id).Text("host", from.name));
    }
    return id;
  });
}

}  // namespace keelson::agent
