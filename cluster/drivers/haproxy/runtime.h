// HAProxy's runtime API, as of version 2.6. Every function blocks.
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "cluster/drivers/haproxy/config.h"

namespace keelson::haproxy {

struct ServerState {
  bool enabled = false;
  int64_t weight = 0;
  int64_t requests = 0;
  int64_t errors = 0;      // 5xx, failed gRPC calls and connections, and broken responses.
  int64_t unanswered = 0;  // Requests that a server has got, and has not responded to so far.
  int64_t open = 0;        // Requests that have not ended.
  std::string address = {};
  int64_t port = 0;
};
using ServerStates = std::map<std::string, ServerState>;  // By Server::name().

class Runtime {
 public:
  explicit Runtime(std::string directory) : directory_(std::move(directory)) {}

  // The fields of `show info`. NotFound if no process listens.
  absl::StatusOr<Map> Info() const;
  absl::StatusOr<Map> ReadMap(const std::string& file) const;
  // By backend, including those without a server.
  absl::StatusOr<std::map<std::string, ServerStates>> ReadServers() const;

  // Each of these adds before it removes, so that no request finds nothing.
  absl::Status SetMap(const std::string& file, const Map& wanted) const;
  absl::Status SetServers(const std::string& backend, const std::vector<Server>& wanted,
                          ServerStates present) const;
  absl::Status SetCertificates(const Layout& layout, const Desired& desired) const;
  // Ends the open requests of a server.
  absl::Status EndRequests(const std::string& backend, const std::string& server) const;

 private:
  absl::StatusOr<std::string> Ask(const std::string& command) const;
  // Fails unless the response contains `success`, or is empty if that is.
  absl::Status Do(const std::string& command, const std::string& success = "") const;
  absl::Status AddCertificate(const std::string& path, const std::string& name,
                              const std::string& pem) const;

  const std::string directory_;
};

}  // namespace keelson::haproxy
