// Talks to the agents over gRPC, with the registry logins of the user's Docker configuration.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/keelson/client.h"
#include "cluster/api/host_client.h"
#include "cluster/control/range_cache.h"
#include "cluster/control/seams.h"

namespace keelson::control {

// Thread-safe. Each call occupies a thread until it ends, and cannot be cancelled. `client` must
// outlive this object, and this object must outlive its calls.
class GrpcAgents final : public Agents {
 public:
  GrpcAgents(const client::Client& client, const client::TlsOptions& tls,
             std::shared_ptr<RangeCache> cache = std::make_shared<RangeCache>())
      : client_(client), tls_(tls), cache_(std::move(cache)) {}

  // For interactive streams, which belong to the caller's terminal: exec, attach and file copies.
  api::HostClient& hosts();

  Future<Done> Ping(Address host, absl::Duration timeout) override;
  Future<api::FoundImage> InspectImage(Address host, std::string name) override;
  Future<api::FoundImage> ResolveImage(Address host, std::string name,
                                       std::optional<std::string> expected_digest) override;
  Future<Done> PullImage(Address host, std::string reference, std::string platform,
                         TransferCallback progress) override;
  Future<std::string> UploadImage(Address host, std::string id, TransferCallback progress) override;
  Future<std::vector<std::string>> ListComposeContainers(Address host,
                                                         std::string project) override;
  Future<std::vector<std::string>> RemoveComposeContainers(Address host,
                                                           std::string project) override;
  Future<Done> RemoveVolume(Address host, std::string name) override;
  Future<std::set<model::ClusterPort>> ListOpenPorts(Address host, AppId app) override;
  Future<std::vector<model::KeptLog>> ListKeptLogs(Address host, AppId app) override;
  Future<Done> ReadLog(Address host, std::string container, api::LogOptions options,
                       std::function<bool(const api::LogEntry&)> on_line) override;

 private:
  const client::Client& client_;
  const client::TlsOptions tls_;
  const std::shared_ptr<RangeCache> cache_;
  std::once_flag created_;
  std::optional<api::HostClient> hosts_;  // created on first use: most commands need no agent
  std::mutex callback_mutex_;             // held while a caller's callback runs
};

}  // namespace keelson::control
