// What the parts of this folder need of their host.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/agent/host.h"
#include "cluster/mirror/arbiter.h"
#include "cluster/mirror/driver.h"

namespace keelson::mirror {

using agent::Background;
using client::Done;
using client::Future;

// Images must leave room for the engine and the store.
inline constexpr int64_t kDiskReserve = int64_t{512} << 20;

using DriverCall = std::function<absl::Status(Driver&)>;

inline std::string MountPointIn(const std::string& data_directory, const std::string& mirror) {
  return data_directory + "/mirrored/" + mirror;
}

// Loop thread only. The references outlive everything that the loop runs.
struct Context {
  const client::Client& client;
  agent::Host& host;
  engine::Link& link;
  engine::Workers& workers;
  agent::Disk& disk;
  agent::Sensors& sensors;
  std::string data_directory = {};
  std::function<Future<Done>(DriverCall)> drive = {};  // Runs the call beside the loop.
  // Returns the target of a symbolic link.
  std::function<std::optional<std::string>(const std::string& path)> read_link = {};
  decltype(agent::Host::Events::fetch_image) fetch_image = {};
  std::function<std::string()> new_secret = {};
  std::function<model::Millis()> now = {};
  agent::AgentLog log = {};

  const std::string& name() const { return host.ledger().host(); }
  const model::ClusterView& view() const { return host.cache().view(); }
  std::string store() const { return StoreName(host.cache().epoch().cluster); }
  bool is_tunneled() const { return host.tunnel_mode() == model::TunnelMode::kOn; }
  client::EventLoop loop() const { return client::EventLoop(client); }
  std::string MountPointOf(const std::string& mirror) const {
    return MountPointIn(data_directory, mirror);
  }
};

}  // namespace keelson::mirror
