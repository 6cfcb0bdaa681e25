#include "server/v2store/write.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/try.h"
#include "proto/keelson/cluster_keys.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/v2store/errors.h"
#include "server/v2store/keys.h"
#include "server/v2store/lookup.h"

namespace keelson::server::v2 {
namespace {

using storage::ApplyBatch;
using storage::KeyRange;
using v1::V2Event;
using v1::V2Node;
using MaybeNode = std::optional<V2Node>;
using MaybeError = std::optional<v1::V2Error>;

template <typename Read>
auto WithReader(ApplyBatch& batch, Read read) {
  return read(KeyReader{[&batch](std::string_view key) { return batch.Get(key); },
                        [&batch](std::string_view prefix) -> absl::StatusOr<storage::KeyValuePtr> {
                          KEELSON_TRY_VALUE(found, batch.Range(KeyRange::Prefix(prefix), 0, 1));
                          return found.empty() ? nullptr : found[0];
                        }});
}

absl::StatusOr<MaybeNode> Find(ApplyBatch& batch, std::string_view path) {
  return WithReader(batch, [path](const KeyReader& reader) { return FindNode(reader, path); });
}

absl::Status SaveRecord(V2Node node, int64_t lease, ApplyBatch& batch) {
  const std::string key = RecordKey(node.key());
  node.clear_key();
  node.clear_value();
  return batch.Put(key, node.SerializeAsString(), lease).status();
}

absl::Status SaveEvent(V2Event event, ApplyBatch& batch) {
  event.mutable_node()->clear_value();
  if (event.has_prev_node()) event.mutable_prev_node()->clear_value();
  return batch.Put(kEventKey, event.SerializeAsString(), 0).status();
}

// The leases of the nodes below a directory stay until they expire, without keys.
absl::StatusOr<V2Event> Remove(const V2Node& node, V2Event::Action action, ApplyBatch& batch) {
  V2Event event;
  event.set_action(action);
  *event.mutable_prev_node() = node;
  event.mutable_node()->set_key(node.key());
  event.mutable_node()->set_dir(node.dir());
  event.mutable_node()->set_created_index(node.created_index());
  event.mutable_node()->set_modified_index(batch.revision() + 1);
  KEELSON_TRY(batch.Delete(node.key()).status());
  KEELSON_TRY(batch.Delete(RecordKey(node.key())).status());
  if (node.dir()) {
    KEELSON_TRY(batch.DeleteRange(KeyRange::Prefix(Below(node.key()))).status());
    KEELSON_TRY(batch.DeleteRange(KeyRange::Prefix(RecordKey(Below(node.key())))).status());
  }
  return event;
}

// The record of a file stays behind if a v3 client deletes the file, so only directories count.
absl::StatusOr<bool> IsEmptyDirectory(std::string_view path, ApplyBatch& batch) {
  KEELSON_TRY_VALUE(files, batch.Range(KeyRange::Prefix(Below(path)), 0, 1));
  if (!files.empty()) return false;
  bool is_empty = true;
  KEELSON_TRY(batch.ForEach(KeyRange::Prefix(RecordKey(Below(path))), [&](const auto& record) {
    is_empty = is_empty && !DecodeRecord(record.value).value_or(V2Node()).dir();
    return absl::OkStatus();
  }));
  return is_empty;
}

// One write. The order of its checks is that of etcd.
class Writer {
 public:
  Writer(const v1::V2Write& write, int64_t time_ms, const Leases& leases, ApplyBatch& batch)
      : write_(write),
        time_ms_(time_ms),
        leases_(leases),
        batch_(batch),
        index_(batch.revision() + 1) {
    if (write.method() != v1::V2Write::POST) return;
    path_ = absl::StrFormat("%s%020d", Below(write.path()), index_);
  }

  absl::StatusOr<MaybeError> Run(const Judge& judge, V2Event* event) {
    KEELSON_TRY_VALUE(existing, Find(batch_, path_));
    KEELSON_TRY_VALUE(refusal, Check(judge, existing));
    if (refusal) return refusal;
    KEELSON_TRY_VALUE(old_record, batch_.Get(RecordKey(path_)));
    KEELSON_TRY_VALUE(done, write_.method() == v1::V2Write::DELETE
                                ? Remove(*existing, action(), batch_)
                                : Store(existing));
    *event = std::move(done);
    KEELSON_TRY(SaveEvent(*event, batch_));
    if (old_record != nullptr) KEELSON_TRY(RevokeIfUnused(old_record->lease));
    return std::nullopt;
  }

 private:
  V2Event::Action action() const { return ActionOf(write_); }
  bool makes_node() const { return action() == V2Event::SET || action() == V2Event::CREATE; }
  bool refreshes() const { return write_.refresh() && action() != V2Event::CREATE; }

  absl::StatusOr<MaybeError> Check(const Judge& judge, const MaybeNode& existing) {
    V2Node made;
    made.set_dir(write_.dir());
    if (!MayUse(judge, Use::kReadAndWrite, path_, existing ? &*existing : nullptr) ||
        (makes_node() && !MayUse(judge, Use::kReadAndWrite, path_, &made))) {
      return Unauthorized();
    }
    if (path_ == "/" && action() != V2Event::COMPARE_AND_DELETE) {
      return MakeError(ErrorCode::kReadOnly, "/");
    }
    if (Below(path_).starts_with(cluster_keys::kRoot)) {
      return MakeError(ErrorCode::kReadOnly, "/keelson holds the cluster's own records");
    }
    if (existing) return CheckExisting(*existing);
    KEELSON_TRY_VALUE(error, WithReader(batch_, [this](const KeyReader& reader) {
                        return ExplainMissing(reader, path_);
                      }));
    const bool is_absent = error.code() == static_cast<int32_t>(ErrorCode::kKeyNotFound);
    return is_absent && makes_node() && !refreshes() ? MaybeError() : error;
  }

  absl::StatusOr<MaybeError> CheckExisting(const V2Node& node) {
    if (action() == V2Event::CREATE) return MakeError(ErrorCode::kKeyExists, path_);
    if (!node.dir()) return Compare(node);
    if (action() == V2Event::UPDATE && write_.value().empty()) return std::nullopt;
    if (action() != V2Event::DELETE || !(write_.dir() || write_.recursive())) {
      return MakeError(ErrorCode::kNotAFile, path_ == "/" ? "" : path_);
    }
    if (write_.recursive()) return std::nullopt;
    KEELSON_TRY_VALUE(is_empty, IsEmptyDirectory(path_, batch_));
    return is_empty ? MaybeError() : MakeError(ErrorCode::kDirectoryNotEmpty, path_);
  }

  MaybeError Compare(const V2Node& file) const {
    std::string cause;
    if (!write_.prev_value().empty() && write_.prev_value() != file.value()) {
      cause = absl::StrCat("[", write_.prev_value(), " != ", file.value(), "]");
    }
    if (write_.prev_index() != 0 &&
        write_.prev_index() != static_cast<uint64_t>(file.modified_index())) {
      absl::StrAppend(&cause, cause.empty() ? "[" : " [", write_.prev_index(),
                      " != ", file.modified_index(), "]");
    }
    return cause.empty() ? MaybeError() : MakeError(ErrorCode::kCompareFailed, cause);
  }

  absl::StatusOr<V2Event> Store(const MaybeNode& existing) {
    V2Event event;
    event.set_action(action());
    event.set_refresh(refreshes());
    if (existing) *event.mutable_prev_node() = *existing;
    V2Node& node = *event.mutable_node();
    node.set_key(path_);
    node.set_dir(makes_node() ? write_.dir() : existing->dir());
    if (!node.dir()) node.set_value(refreshes() ? existing->value() : write_.value());
    node.set_created_index(makes_node() ? index_ : existing->created_index());
    node.set_modified_index(index_);
    if (write_.has_ttl()) {
      node.set_expiration_ms(time_ms_ + 1000 * write_.ttl());
      KEELSON_TRY(leases_.grant(write_.lease(), std::max<int64_t>(write_.ttl(), 1)));
    }
    if (!existing) KEELSON_TRY(MakeParents());
    KEELSON_TRY(node.dir() ? StoreDirectory(node) : StoreFile(node));
    return event;
  }

  int64_t lease() const { return write_.has_ttl() ? write_.lease() : 0; }

  absl::Status StoreFile(const V2Node& file) {
    KEELSON_TRY_VALUE(put, batch_.Put(path_, file.value(), lease()));
    if (lease() != 0 || put.now->create_revision != file.created_index()) {
      return SaveRecord(file, lease(), batch_);
    }
    return batch_.Delete(RecordKey(path_)).status();
  }

  // A directory keeps the index of its creation, although the event of an update has a newer one.
  absl::Status StoreDirectory(V2Node directory) {
    directory.set_modified_index(directory.created_index());
    KEELSON_TRY(batch_.Delete(path_).status());
    return SaveRecord(std::move(directory), lease(), batch_);
  }

  // Parents get a record, so that they outlive their children.
  absl::Status MakeParents() {
    for (size_t end = path_.find('/', 1); end != path_.npos; end = path_.find('/', end + 1)) {
      const std::string path = path_.substr(0, end);
      KEELSON_TRY_VALUE(stored, batch_.Get(RecordKey(path)));
      if (stored != nullptr && DecodeRecord(stored->value).value_or(V2Node()).dir()) continue;
      KEELSON_TRY_VALUE(implied, Find(batch_, path));
      storage::KeyValueRef created;
      created.create_revision = index_;
      KEELSON_TRY(SaveRecord(implied.value_or(ImpliedDirectory(path, created)), 0, batch_));
    }
    return absl::OkStatus();
  }

  // A v3 client may have attached other keys to the lease.
  absl::Status RevokeIfUnused(int64_t old_lease) {
    if (old_lease == 0) return absl::OkStatus();
    KEELSON_TRY_VALUE(key, batch_.NextLeaseKey(old_lease, ""));
    return key ? absl::OkStatus() : leases_.revoke(old_lease);
  }

  const v1::V2Write& write_;
  const int64_t time_ms_;
  const Leases& leases_;
  ApplyBatch& batch_;
  const int64_t index_;
  std::string path_ = write_.path();
};

// Returns the node whose TTL the lease is. A v3 client may have replaced or deleted it since.
absl::StatusOr<MaybeNode> ExpiringNode(const storage::AttachedKeys& keys, ApplyBatch& batch) {
  KEELSON_TRY_VALUE(key, keys.LowerBound(kRecords));
  if (!key || !key->starts_with(kRecords)) return std::nullopt;
  const std::string path = key->substr(kRecords.size());
  if (!IsPath(path)) return std::nullopt;
  // ZooKeeper's tree may have been created after a directory with a TTL at its place.
  if (Below(path).starts_with(zookeeper_keys::kRoot)) {
    KEELSON_TRY_VALUE(root, batch.Get(zookeeper_keys::kRootStat));
    if (root != nullptr) return std::nullopt;
  }
  KEELSON_TRY_VALUE(node, Find(batch, path));
  return node && node->expiration_ms() != 0 ? node : std::nullopt;
}

}  // namespace

V2Event::Action ActionOf(const v1::V2Write& write) {
  const bool compares = !write.prev_value().empty() || write.prev_index() != 0;
  if (write.method() == v1::V2Write::DELETE)
    return compares ? V2Event::COMPARE_AND_DELETE : V2Event::DELETE;
  if (write.method() == v1::V2Write::POST || (write.has_prev_exist() && !write.prev_exist())) {
    return V2Event::CREATE;
  }
  if (compares) return V2Event::COMPARE_AND_SWAP;
  return write.prev_exist() ? V2Event::UPDATE : V2Event::SET;
}

absl::Status ApplyWrite(const v1::V2Write& write, int64_t time_ms, const Judge& judge,
                        const Leases& leases, ApplyBatch& batch, v1::V2Result* result) {
  if (!IsPath(write.path())) return absl::InvalidArgumentError("the path is not clean");
  KEELSON_TRY_VALUE(error,
                    Writer(write, time_ms, leases, batch).Run(judge, result->mutable_event()));
  if (error) *result->mutable_error() = *std::move(error);
  result->set_index(batch.revision());
  result->set_time_ms(time_ms);
  return absl::OkStatus();
}

absl::Status WeighExpiry(const storage::AttachedKeys& keys, ApplyBatch& batch) {
  KEELSON_TRY_VALUE(node, ExpiringNode(keys, batch));
  if (!node || !node->dir()) return absl::OkStatus();
  KEELSON_TRY(batch.Range(KeyRange::Prefix(Below(node->key()))).status());
  return batch.Range(KeyRange::Prefix(RecordKey(Below(node->key())))).status();
}

absl::Status Expire(const storage::AttachedKeys& keys, ApplyBatch& batch) {
  KEELSON_TRY_VALUE(node, ExpiringNode(keys, batch));
  if (!node) return absl::OkStatus();
  KEELSON_TRY_VALUE(event, Remove(*node, V2Event::EXPIRE, batch));
  return SaveEvent(std::move(event), batch);
}

}  // namespace keelson::server::v2
