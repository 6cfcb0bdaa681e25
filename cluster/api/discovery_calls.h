// Both ends of proto/agents/discovery.proto. Any thread; every call blocks.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cluster/api/host_client.h"
#include "cluster/model/registry_records.h"
#include "cluster/registry/catalog.h"

namespace grpc {
class Service;
}  // namespace grpc

namespace keelson::engine {
class Docker;
}  // namespace keelson::engine

namespace keelson::api {

class Authorizer;
class Callers;

enum class GuestAction { kFind, kAttach, kDetach };

struct DiscoveryHandler {
  // Fails if the instance is unknown, or if an ambassador may not lead to it.
  std::function<absl::StatusOr<registry::Instance>(const std::string& service,
                                                   const std::string& id)>
      find = {};
  std::function<absl::Status(const model::Guest&)> attach = {};
  std::function<absl::Status(const model::Guest&)> detach = {};
};

// The references outlive the service.
std::unique_ptr<grpc::Service> MakeDiscoveryService(const engine::Docker& docker,
                                                    const Authorizer& authorizer, Callers& callers,
                                                    DiscoveryHandler handler);

// Returns the container's name.
absl::StatusOr<std::string> CallForGuest(HostClient& client, const HostAddress& host,
                                         GuestAction action, const model::Guest& guest);

// Aborts a TCP connection, so that its peer does not take it for complete. Wakes blocked calls.
void ResetConnection(int socket);

// One TCP connection through an agent.
class DialedConnection {
 public:
  DialedConnection();
  ~DialedConnection();

  // REQUIRES: the instance has a port. Call it once.
  absl::Status Open(HostClient& client, const HostAddress& host,
                    const registry::Instance& instance);
  // Copies in both directions until both have ended. REQUIRES: Open has succeeded.
  void Relay(int socket);
  // Ends Open or Relay from another thread.
  void Cancel();

 private:
  struct Call;
  const std::unique_ptr<Call> call_;
};

}  // namespace keelson::api
