// The two decisions of an agent that must allow for hosts with a narrow view. Loop thread only; the
// references outlive the futures.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cluster/agent/store/view_cache.h"

namespace keelson::discovery {

// The hosts that may send connections to a container, and the revision after which they stop.
struct Audience {
  int64_t revision = 0;
  std::optional<std::set<std::string>> hosts = {};  // Absent for all hosts.
};

// Waits until the endpoint index, if there is one, has the container at `address` as not ready.
client::Future<Audience> AwaitUnready(const client::Client& client, const model::ClusterView& view,
                                      std::string host, std::string address,
                                      client::EventLoop::Instant deadline);

// agent::NeededImages, with the images of other networks that no registry has. Fails if they are
// not known.
client::Future<std::set<std::string>> ImagesToKeep(const client::Client& client,
                                                   const agent::ViewCache& cache);

}  // namespace keelson::discovery
