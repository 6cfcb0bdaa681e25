// The calls that this agent makes to the agents of other hosts.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/agent/files/images.h"
#include "cluster/agent/network/net_link.h"
#include "cluster/api/host_client.h"
#include "cluster/api/layer_store.h"
#include "cluster/drivers/engine/docker.h"
#include "cluster/model/cluster_view.h"

namespace keelson::agent {

// Loop thread only. It lives as long as the process.
class PeerAgents {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Workers& workers;
    const engine::Docker& docker;
    const model::ClusterView& view;
    std::function<bool(int64_t store_revision)> has_applied;  // of this host's network and proxy
    const client::Client& store;
  };

  PeerAgents(const Parts& parts, std::string host, const client::TlsOptions& tls);

  // Becomes ready once no live host sends new connections to `address`, or after a timeout.
  client::Future<Done> Drain(std::string address);

  // As Images::Options describes them.
  client::Future<std::vector<ImageCopy>> FindCopies(const std::string& image);
  client::Future<std::string> LoadCopy(const ImageCopy& copy,
                                       const engine::ImageProgress& progress);

  std::vector<api::HostAddress> LivePeers() const;
  api::HostClient& client() { return client_; }  // Any thread.

 private:
  std::map<std::string, std::string> HostPlatforms() const;
  bool IsReadyInStore(const std::string& address) const;

  const Parts parts_;
  const std::string host_;
  api::HostClient client_;
  api::LayerStore layers_;
};

}  // namespace keelson::agent
