#include "server/znodes/guard.h"

#include "base/try.h"
#include "proto/keelson/entry.pb.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/access/ranges.h"

namespace keelson::server::zookeeper {
namespace {

using storage::ApplyBatch;
using storage::KeyRange;

absl::Status CheckLeaseIsNoSession(int64_t lease, ApplyBatch& batch) {
  if (lease == 0) return absl::OkStatus();
  KEELSON_TRY_VALUE(session, batch.Get(zookeeper_keys::SessionKey(lease)));
  if (session == nullptr) return absl::OkStatus();
  KEELSON_TRY_VALUE(has_tree, HasTree(batch));
  if (!has_tree) return absl::OkStatus();
  return absl::PermissionDeniedError(
      "keelson: this lease is a ZooKeeper session; it ends when its client closes it or times out");
}

absl::Status CheckPut(const etcdserverpb::PutRequest& put, ApplyBatch& batch) {
  if (put.key().starts_with(zookeeper_keys::kRoot)) {
    KEELSON_TRY(CheckOutsideTree(KeyRange::Single(put.key()), batch));
  }
  return CheckLeaseIsNoSession(put.lease(), batch);
}

absl::Status CheckTxn(const etcdserverpb::TxnRequest& txn, ApplyBatch& batch) {
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) KEELSON_TRY(CheckPut(op.request_put(), batch));
      if (op.has_request_txn()) KEELSON_TRY(CheckTxn(op.request_txn(), batch));
      if (!op.has_request_delete_range()) continue;
      const auto& erase = op.request_delete_range();
      KEELSON_TRY(CheckOutsideTree(ToRange(erase.key(), erase.range_end()), batch));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckDelete(const etcdserverpb::DeleteRangeRequest& erase, ApplyBatch& batch) {
  if (!erase.keelson_glob().empty()) return absl::OkStatus();
  if (erase.key() == zookeeper_keys::kRoot && erase.range_end() == zookeeper_keys::kRootEnd) {
    KEELSON_TRY_VALUE(sessions, batch.Range(KeyRange::Prefix(zookeeper_keys::kSessions), 0, 1));
    if (sessions.empty()) return absl::OkStatus();
  }
  return CheckOutsideTree(ToRange(erase.key(), erase.range_end()), batch);
}

}  // namespace

absl::StatusOr<bool> HasTree(ApplyBatch& batch) {
  KEELSON_TRY_VALUE(root, batch.Get(zookeeper_keys::kRootStat));
  return root != nullptr;
}

absl::Status CheckOutsideTree(const KeyRange& range, ApplyBatch& batch) {
  if (range.empty() || range.begin >= zookeeper_keys::kRootEnd ||
      (range.end && *range.end <= zookeeper_keys::kRoot)) {
    return absl::OkStatus();
  }
  KEELSON_TRY_VALUE(has_tree, HasTree(batch));
  if (!has_tree) return absl::OkStatus();
  return absl::PermissionDeniedError(
      "keelson: the keys below /zookeeper/ hold ZooKeeper's tree, which only a ZooKeeper client "
      "can change; `kvctl del /zookeeper/ --prefix` deletes the whole tree once no session is "
      "open");
}

absl::Status CheckForeignWrite(const v1::LogEntry& entry, ApplyBatch& batch) {
  if (entry.has_put()) return CheckPut(entry.put(), batch);
  if (entry.has_delete_range()) return CheckDelete(entry.delete_range(), batch);
  if (entry.has_txn()) return CheckTxn(entry.txn(), batch);
  if (entry.has_lease_revoke()) return CheckLeaseIsNoSession(entry.lease_revoke().id(), batch);
  if (entry.has_revert()) {
    return CheckOutsideTree(KeyRange::Prefix(entry.revert().request().prefix()), batch);
  }
  if (!entry.has_v2_write()) return absl::OkStatus();
  return CheckOutsideTree(KeyRange::Prefix(entry.v2_write().path() + "/"), batch);
}

}  // namespace keelson::server::zookeeper
