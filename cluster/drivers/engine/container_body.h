// Translates a service into the request that creates its container.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/container.h"
#include "cluster/drivers/engine/network_api.h"
#include "cluster/drivers/engine/operation.h"
#include "cluster/model/service_spec.h"

namespace keelson::engine {

// What the host adds to the service's spec.
struct ContainerOptions {
  Labels labels = {};
  EndpointSettings endpoint = {};
  std::optional<std::string> resolv_conf = {};  // a host file to mount at /etc/resolv.conf
  std::optional<std::string> nameserver = {};   // for the engine's DNS, in place of the service's
  // If set, the engine forwards each published port from a free port at this address of the host.
  // Otherwise other hosts connect to the container itself.
  std::optional<std::string> forward_address = {};
  std::string log_driver = {};  // the engine's default
  // The container whose network, PID or IPC namespace this container joins.
  std::string namespace_owner = {};
  // The service's `volumes_from` with containers in place of services: "ID" or "ID:ro".
  std::vector<std::string> volumes_from = {};
  // The host's paths of the mounts that come from the store, by target.
  std::map<std::string, std::string> paths = {};
  // Set for an exclusive container, which the engine must not restart. The program receives the
  // token in KEELSON_FENCING_TOKEN.
  std::optional<int64_t> fencing_token = {};
};

// Whether the container gets a network stack of its own, in ContainerOptions::endpoint. Otherwise
// `network_mode` gives it the host's, another container's, or none.
bool HasOwnNetworkStack(const model::ServiceSpec& spec);

// FailedPrecondition if an engine of `version` ("20.10.24") would ignore a part of `spec`.
absl::Status CheckSupport(const model::ServiceSpec& spec, const std::string& version);

// Yields the id of the new container. `spec.image` is the engine's name of the image.
Operation<std::string> CreateContainer(const std::string& name, const model::ServiceSpec& spec,
                                       const ContainerOptions& options);

}  // namespace keelson::engine
