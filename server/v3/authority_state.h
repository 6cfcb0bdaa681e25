// What the store says of a cluster's own certificate authority: its keys, and which keys of others
// are revoked. Values are JSON, so that people can read them.
//
//   /keelson/authority          AuthorityKeys (proto/keelson/authority.proto)
//   /keelson/authority/hosts    {"revocations":N,"of_hosts":K}: the last K of N concerned hosts
//   /keelson/identities/NAME    JoinedIdentity
//   /keelson/revoked/KEY        RevokedKey
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/authority.pb.h"
#include "server/api/json_codec.h"
#include "server/tls/cluster_authority.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

// An identity and the revision of its key, by which a transaction knows whether it is still so.
struct StoredIdentity {
  v1::JoinedIdentity identity;
  int64_t mod_revision = 0;
};

// As of one moment. Any thread, once loaded.
class AuthorityState {
 public:
  // What `view` says. A value that can't be parsed counts as one that is not there. Takes long
  // where many keys are revoked.
  void Load(const storage::ReadView& view);
  // False if the store could not be read: the revoked keys are then unknown.
  bool loaded() const { return loaded_; }

  // Changes with whatever Load reads; 0 where nothing was ever written.
  static int64_t RevisionIn(const storage::ReadView& view);
  int64_t revision() const { return revision_; }

  const ClusterAuthority::Keys& keys() const { return keys_; }
  const absl::flat_hash_set<std::string>& revoked() const { return revoked_; }
  // `key` as in a CallerCertificate.
  bool IsRevoked(std::string_view key) const { return revoked_.contains(ToAbsl(key)); }

  absl::StatusOr<std::optional<StoredIdentity>> Find(const storage::ReadView& view,
                                                     const std::string& name) const;
  absl::StatusOr<std::vector<v1::JoinedIdentity>> List(const storage::ReadView& view) const;

  // Parts of transactions.
  void Store(const v1::JoinedIdentity& identity, etcdserverpb::TxnRequest* transaction) const;
  static void Forget(const std::string& name, etcdserverpb::TxnRequest* transaction);
  // That the identity is as it was read.
  static void Expect(const std::string& name, int64_t mod_revision,
                     etcdserverpb::TxnRequest* transaction);
  // Puts `keys` in the place of keys(), if these are still what the store has.
  void Replace(const ClusterAuthority::Keys& keys, etcdserverpb::TxnRequest* transaction) const;
  // Refuses the keys of `identity` until `until`, when all its certificates have ended; those whose
  // time is over are forgotten on the way. REQUIRES: Replace in the same transaction.
  void Revoke(const v1::JoinedIdentity& identity, int64_t until, int64_t now,
              etcdserverpb::TxnRequest* transaction) const;

 private:
  const JsonCodec codec_;
  ClusterAuthority::Keys keys_;
  bool loaded_ = false;
  int64_t revision_ = 0;
  absl::flat_hash_set<std::string> revoked_;
  std::vector<std::pair<std::string, int64_t>> revoked_until_;  // key of the store, time
};

}  // namespace keelson::server
