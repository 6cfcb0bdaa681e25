#include "server/znodes/entry.h"

#include <algorithm>
#include <vector>

#include "base/try.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/znodes/guard.h"
#include "server/znodes/mutants.h"
#include "server/znodes/path.h"
#include "server/znodes/tree.h"

namespace keelson::server::zookeeper {
namespace {

using Result = v1::ZooKeeperResult;
namespace keys = zookeeper_keys;

// Without a tree, a key with the name of a session's record is an ordinary key of an etcd client.
absl::StatusOr<bool> IsSession(int64_t lease, std::span<const std::string> lease_keys,
                               storage::ApplyBatch& batch) {
  if (lease_keys.empty() || !lease_keys[0].starts_with(keys::kSessions) ||
      lease_keys[0] != keys::SessionKey(lease))
    return false;
  return HasTree(batch);
}

void BeginNextRevision(storage::ApplyBatch& batch) {
  batch.EndRequest();
  batch.BeginRequest();
}

absl::Status OpenSession(const v1::ZooKeeperEntry& entry, const Leases& leases,
                         storage::ApplyBatch& batch, Result* result) {
  Tree tree(batch);
  KEELSON_TRY_VALUE(root, batch.Get(keys::kRootStat));
  if (root == nullptr) {
    KEELSON_TRY_VALUE(others, batch.Range(storage::KeyRange::Prefix(keys::kRoot), 0, 1));
    if (!others.empty()) {
      result->set_outcome(Result::PREFIX_IN_USE);
      return absl::OkStatus();
    }
    KEELSON_TRY(tree.CreateFixedNodes());
  }
  const std::string record = entry.open().session().SerializeAsString();
  KEELSON_TRY(leases.grant(entry.session(), entry.open().lease_seconds()));
  KEELSON_TRY(batch.Put(keys::SessionKey(entry.session()), record, entry.session()).status());
  result->set_attachment(batch.revision());
  result->set_timeout_ms(entry.open().session().timeout_ms());
  return absl::OkStatus();
}

absl::Status AttachSession(const v1::ZooKeeperEntry& entry, storage::ApplyBatch& batch,
                           Result* result) {
  KEELSON_TRY_VALUE(record, batch.Get(keys::SessionKey(entry.session())));
  v1::ZooKeeperSession session;
  if (record == nullptr || record->lease != entry.session() ||
      !session.ParseFromString(std::string(record->value)) ||
      session.password_hash() != entry.attach().password_hash()) {
    result->set_outcome(Result::EXPIRED);
    return absl::OkStatus();
  }
  KEELSON_TRY(batch.Put(record->key, record->value, record->lease).status());
  result->set_attachment(batch.revision());
  result->set_timeout_ms(session.timeout_ms());
  return absl::OkStatus();
}

OpCode ResultOpcodeOf(OpCode opcode) {
  return IsCreate(opcode) && opcode != OpCode::kCreate ? OpCode::kCreate2 : opcode;
}

// Returns the cause if the multi has failed.
absl::StatusOr<Error> RunMulti(const std::vector<Operation>& operations, const Tree::Writer& writer,
                               storage::ApplyBatch& batch, std::string* body) {
  Tree tree(batch);
  JuteWriter out(body);
  Error cause = Error::kOk;
  size_t done = 0;
  for (; done < operations.size(); ++done) {
    WriteMultiHeader(ResultOpcodeOf(operations[done].opcode), out);
    KEELSON_TRY_VALUE(error, tree.Run(operations[done], writer, body));
    cause = error;
    if (cause != Error::kOk) break;
  }
  if (cause != Error::kOk) {
    if (!kMutantFailedMultiStays) {
      batch.AbortRequest();
      batch.BeginRequest();
    }
    body->clear();
    for (size_t i = 0; i < operations.size(); ++i) {
      WriteMultiError(i < done ? Error::kOk : i == done ? cause : Error::kNotAttempted, out);
    }
  }
  WriteMultiEnd(out);
  return cause;
}

// `response` is null if nobody waits for it.
absl::Status RunWrite(const v1::ZooKeeperEntry::Writes::Write& write, const Tree::Writer& writer,
                      const Leases& leases, storage::ApplyBatch& batch,
                      Result::Response* response) {
  const auto opcode = static_cast<OpCode>(write.opcode());
  const auto operations = ParseWrite(opcode, write.body());
  std::string* const body = response == nullptr ? nullptr : response->mutable_body();
  absl::StatusOr<Error> cause = Error::kOk;
  if (!operations) {
    cause = Error::kUnreadable;
  } else if (opcode == OpCode::kClose) {
    KEELSON_TRY(leases.revoke(writer.session));
  } else if (opcode == OpCode::kMulti) {
    std::string unused;
    cause = RunMulti(*operations, writer, batch, body != nullptr ? body : &unused);
  } else {
    cause = Tree(batch).Run(operations->front(), writer, body);
  }
  if (!cause.ok() || response == nullptr) return cause.status();
  response->set_zxid(batch.revision());
  response->set_cause(static_cast<int32_t>(*cause));
  if (body->empty()) response->set_error(response->cause());
  return absl::OkStatus();
}

absl::Status RunWrites(const v1::ZooKeeperEntry& entry, int64_t time_ms, const Leases& leases,
                       storage::ApplyBatch& batch, Result* result) {
  const auto& writes = entry.writes();
  KEELSON_TRY_VALUE(session, batch.Get(keys::SessionKey(entry.session())));
  if (session == nullptr ||
      (session->mod_revision != writes.attachment() && !kMutantOldConnectionWrites)) {
    if (result != nullptr)
      result->set_outcome(session == nullptr ? Result::EXPIRED : Result::MOVED);
    return absl::OkStatus();
  }
  if (writes.write_size() > 1) {
    batch.LimitWork(0);
    batch.KeepInMemory();  // Each response needs the events before it, and a later multi may fail.
  }
  const Tree::Writer writer{entry.session(), writes.id(), time_ms};
  for (int i = 0; i < writes.write_size(); ++i) {
    if (i > 0) BeginNextRevision(batch);
    KEELSON_TRY(RunWrite(writes.write(i), writer, leases, batch,
                         result == nullptr ? nullptr : result->add_response()));
  }
  return absl::OkStatus();
}

absl::Status Reap(const v1::ZooKeeperEntry::Reap& reap, int64_t time_ms,
                  storage::ApplyBatch& batch) {
  batch.LimitWork(0);
  for (const std::string& path : reap.path()) {
    if (!IsValidPath(path)) continue;
    Tree tree(batch);
    KEELSON_TRY_VALUE(node, tree.Find(path));
    if (!node || !IsDue(*node, time_ms)) continue;
    KEELSON_TRY(tree.Remove(path, *node));
    BeginNextRevision(batch);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ApplyEntry(const v1::ZooKeeperEntry& entry, int64_t time_ms, const Leases& leases,
                        storage::ApplyBatch& batch, Result* result) {
  if (entry.has_writes()) return RunWrites(entry, time_ms, leases, batch, result);
  Result unused;
  if (result == nullptr) result = &unused;
  if (entry.has_open()) return OpenSession(entry, leases, batch, result);
  if (entry.has_attach()) return AttachSession(entry, batch, result);
  return Reap(entry.reap(), time_ms, batch);
}

absl::Status WeighSession(int64_t lease, const storage::AttachedKeys& lease_keys,
                          storage::ApplyBatch& batch) {
  KEELSON_TRY_VALUE(is_session, IsSession(lease, lease_keys.first_keys(), batch));
  if (!is_session) return absl::OkStatus();
  return lease_keys.ForEach([&batch](const std::string& key) {
    if (!key.starts_with(keys::kStat)) return absl::OkStatus();
    return batch.Get(keys::DataKey(keys::PathOfStatKey(key))).status();
  });
}

absl::Status EndSession(int64_t lease, const storage::AttachedKeys& lease_keys,
                        storage::ApplyBatch& batch) {
  KEELSON_TRY_VALUE(is_session, IsSession(lease, lease_keys.first_keys(), batch));
  if (!is_session || kMutantExpiryDeletesBlindly) return absl::OkStatus();
  Tree tree(batch);
  // The record goes first, so that the session's connection closes before the events.
  KEELSON_TRY(batch.Delete(keys::SessionKey(lease)).status());
  return lease_keys.ForEach([&](const std::string& key) -> absl::Status {
    if (!key.starts_with(keys::kStat)) return absl::OkStatus();
    KEELSON_TRY_VALUE(node, DecodeZnode(batch.Get(key)));
    return node ? tree.Remove(keys::PathOfStatKey(key), *node) : absl::OkStatus();
  });
}

}  // namespace keelson::server::zookeeper
