// Names and keys for secrets of applications. All who know the cluster's secret make them alike, so
// nothing of it is stored.
//
//   cluster's secret --> its key --with the SHA-256 of a content--> the name of that content
//                                --with the name------------------> the key that encrypts it
//
// A secret of the cluster that is replaced takes its key along. So before it goes, members store
// that key, encrypted by the key of the next secret:
//
//   file of the members      stored (StoredSecretKeys)
//   old                      -
//   old, new                 old
//   new, old                 old (new opens it), new       from now on names are made by new
//   new                      the same
//
// Never the other way round: what is encrypted from now on stays closed to who knows only the old
// one.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "proto/keelson/secrets.pb.h"
#include "server/tls/cluster_secret.h"

namespace keelson::server {

// Immutable.
class SecretKeys {
 public:
  // Of a name; as many as a SHA-256 has.
  static constexpr size_t kNameDigits = 64;

  SecretKeys(const ClusterSecret& secret, v1::StoredSecretKeys stored);

  // The name for a content with this SHA-256.
  std::string NameOf(std::string_view sha256) const;
  // The key for the content of that name. Nullopt: it was made by a secret that nobody here knows.
  std::optional<std::string> KeyOf(std::string_view name) const;

  // What is to be stored in place of `stored`; nullopt: that is complete. `is_used` returns whether
  // contents are stored whose names begin with `id`.
  using IsUsed = std::function<bool(const std::string& id)>;
  std::optional<v1::StoredSecretKeys> Completed(const IsUsed& is_used) const;

 private:
  bool IsOwn(const std::string& id) const;

  const v1::StoredSecretKeys stored_;
  std::vector<std::string> own_;             // ids of the secrets in the file, in their order
  std::map<std::string, std::string> keys_;  // all that are known, by id
  std::string current_;                      // id of the one that makes names now
};

}  // namespace keelson::server
