#include "cluster/agent/store/publisher.h"

#include <algorithm>
#include <utility>

namespace keelson::agent {

void Publisher::Set(const std::string& key, std::optional<std::string> value, int64_t lease) {
  SetEntry(key, {std::move(value), lease});
}

void Publisher::SetWithDetail(const std::string& key, std::string value, Detail detail) {
  SetEntry(key, {.value = std::move(value), .detail = std::move(detail)});
}

void Publisher::SetEntry(const std::string& key, Entry entry) {
  const auto known = entries_.find(key);
  if (known != entries_.end() && known->second == entry) return;
  entries_[key] = std::move(entry);
  dirty_.insert(key);
  StartWriting();
}

void Publisher::Republish() {
  revision_ = 0;
  for (const auto& [key, entry] : entries_) dirty_.insert(key);
  StartWriting();
}

void Publisher::StartWriting() {
  if (!std::exchange(writing_, true)) scope_.Spawn(WriteDirtyKeys());
}

Background Publisher::WriteDirtyKeys() {
  constexpr absl::Duration kRetryDelay = absl::Seconds(1);
  // Other changes of this turn join the same transaction.
  KEELSON_AWAIT(loop_.Sleep(absl::ZeroDuration()));
  while (!dirty_.empty()) {
    const Batch batch = NextBatch();
    client::Txn txn = TxnOf(batch);
    if (std::ranges::any_of(batch, [](const auto& one) { return one.second.detail.has_value(); })) {
      KEELSON_AWAIT_RESULT(rest, WriteDetails(batch));
      if (!rest.ok()) {
        KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
        continue;
      }
      txn = TxnOf(*rest);
    }
    KEELSON_AWAIT_RESULT(result, client_.kv().CommitAsync(txn));
    if (!result.ok()) {
      KEELSON_AWAIT(loop_.Sleep(kRetryDelay));
      continue;
    }
    // If a key has changed since the last response, the next attempt has the newer revision.
    revision_ = result->header.revision;
    if (result->succeeded) MarkWritten(batch);
  }
  writing_ = false;
}

client::Future<Publisher::Batch> Publisher::WriteDetails(Batch batch) const {
  client::Txn txn;
  for (const auto& [key, entry] : batch) {
    if (entry.detail) txn.Then(client::Op::Put(entry.detail->key, entry.detail->value));
  }
  KEELSON_AWAIT_RESULT(written, client_.kv().CommitAsync(txn));
  if (written.ok()) co_return batch;
  if (!absl::IsPermissionDenied(written.status())) co_return written.status();
  for (auto& [key, entry] : batch) {
    if (entry.detail) entry.value = entry.detail->combined;
  }
  co_return batch;
}

Publisher::Batch Publisher::NextBatch() const {
  constexpr size_t kMaxKeys = 64;
  Batch batch;
  for (const std::string& key : dirty_) {
    if (batch.size() == kMaxKeys) break;
    batch.emplace(key, entries_.at(key));
  }
  return batch;
}

client::Txn Publisher::TxnOf(const Batch& batch) const {
  client::Txn txn;
  for (const auto& [key, entry] : batch) {
    // A write that got no response may still be applied, but must not overwrite a later one.
    txn.If(client::Compare::ModRevision(key).IsLessThan(revision_ + 1));
    txn.Then(entry.value ? client::Op::Put(key, *entry.value, {.lease = entry.lease})
                         : client::Op::Delete(client::KeyRange::Key(key)));
  }
  return txn;
}

void Publisher::MarkWritten(const Batch& batch) {
  for (const auto& [key, written] : batch) {
    const auto current = entries_.find(key);
    KEELSON_CHECK(current != entries_.end(), "a dirty key keeps its entry");
    if (current->second != written) continue;
    dirty_.erase(key);
    if (!written.value) entries_.erase(current);
  }
}

}  // namespace keelson::agent
