#include "server/node/zookeeper_prefix.h"

#include "proto/keelson/cluster_keys.h"
#include "proto/keelson/entry.pb.h"
#include "proto/keelson/zookeeper_keys.h"

namespace keelson::server {
namespace {

bool PutsZooKeeperKey(const etcdserverpb::PutRequest& put) {
  return put.key().starts_with(zookeeper_keys::kRoot);
}

bool PutsZooKeeperKey(const etcdserverpb::TxnRequest& txn) {
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (PutsZooKeeperKey(op.request_put()) || PutsZooKeeperKey(op.request_txn())) return true;
    }
  }
  return false;
}

bool PutsZooKeeperKey(const v1::V2Write& write) {
  const std::string key = write.method() == v1::V2Write::POST ? write.path() + "/" : write.path();
  return write.method() != v1::V2Write::DELETE && key.starts_with(zookeeper_keys::kRoot);
}

bool PutsZooKeeperKey(const v1::Revert& revert) {
  return revert.request().prefix().starts_with(zookeeper_keys::kRoot);
}

template <typename Request>
bool EncodesPutOfZooKeeperKey(std::string_view bytes) {
  // Most requests need not be parsed.
  if (bytes.find("/zookeeper") == bytes.npos) return false;
  Request request;
  return request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) &&
         PutsZooKeeperKey(request);
}

}  // namespace

bool PutsBelowZooKeeperPrefix(WriteKind kind, std::string_view request) {
  if (kind == WriteKind::kPut) return EncodesPutOfZooKeeperKey<etcdserverpb::PutRequest>(request);
  if (kind == WriteKind::kTxn) return EncodesPutOfZooKeeperKey<etcdserverpb::TxnRequest>(request);
  if (kind == WriteKind::kV2Write) return EncodesPutOfZooKeeperKey<v1::V2Write>(request);
  return kind == WriteKind::kRevert && EncodesPutOfZooKeeperKey<v1::Revert>(request);
}

bool IsZooKeeperPrefixEmpty(const storage::ReadView& view) {
  return view.Count(storage::KeyRange::Prefix(zookeeper_keys::kRoot)).value_or(0) == 0;
}

bool HasKeysOfEtcdClients(const storage::ReadView& view) {
  const auto all = view.Count(storage::KeyRange::From(std::string_view("\0", 1)));
  const auto tree = view.Count(storage::KeyRange::Prefix(zookeeper_keys::kRoot));
  const auto own = view.Count(storage::KeyRange::Prefix(cluster_keys::kRoot));
  return !all.ok() || !tree.ok() || !own.ok() || *all > *tree + *own;
}

}  // namespace keelson::server
