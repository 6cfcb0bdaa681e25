// keelson.v1.Secrets: names and keys for secrets of applications (secret_keys.h). Their contents
// never come here.
#pragma once

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/api/json_codec.h"
#include "server/call/call.h"
#include "server/seams/seams.h"
#include "server/v3/secret_keys.h"

namespace keelson::storage {
class ReadView;
}

namespace keelson::server {

class Methods;
class Node;

// Loop thread only.
class SecretsService {
 public:
  // `node` and `secret` outlive the service, it its calls.
  SecretsService(Node& node, const ClusterSecret& secret);
  ~SecretsService();
  SecretsService(const SecretsService&) = delete;
  SecretsService& operator=(const SecretsService&) = delete;

  void AddTo(Methods& methods);

 private:
  using CallPtr = std::shared_ptr<Call>;

  SecretKeys KeysIn(const storage::ReadView& view) const;
  void Seal(const CallPtr& call, const std::string& sha256) const;
  void Open(const CallPtr& call, const std::string& name) const;
  void SealKey(const CallPtr& call, const v1::OpenRequest& request) const;
  void TellKey(const CallPtr& call, const std::string& name) const;
  // Stores the keys of secrets that are being replaced. Tries until all of them are there.
  void KeepFormerKeys();

  Node& node_;
  const ClusterSecret& secret_;
  const JsonCodec codec_;
  Loop::TimerId next_try_ = 0;
};

}  // namespace keelson::server
