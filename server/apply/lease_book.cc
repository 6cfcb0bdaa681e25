#include "server/apply/lease_book.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "base/view.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/cluster_facts.h"
#include "server/apply/errors.h"
#include "server/v2store/write.h"
#include "server/znodes/entry.h"
#include "storage/mvcc/attached_keys.h"

namespace keelson::server {

int64_t LeaseRecordTtl(std::string_view record) {
  int64_t ttl = 0;
  return absl::SimpleAtoi(ToAbsl(record.substr(0, record.find(' '))), &ttl) ? ttl : 0;
}

int64_t LeaseRecordRemaining(std::string_view record) {
  const size_t blank = record.find(' ');
  int64_t remaining = 0;
  if (blank == std::string_view::npos) return 0;
  return absl::SimpleAtoi(ToAbsl(record.substr(blank + 1)), &remaining) ? remaining : 0;
}

bool LeaseBook::HasOtherProtocols() const { return facts_->version() >= kProtocolsVersion; }

absl::Status LeaseBook::Grant(int64_t id, int64_t ttl, storage::ApplyBatch& batch) {
  const auto known = batch.GetLease(id);
  if (!known.ok()) return known.status();
  if (known->has_value()) return errors::LeaseExists();
  batch.PutLease(id, absl::StrCat(ttl));
  changes_.push_back({id, ttl});
  return absl::OkStatus();
}

absl::Status LeaseBook::Set(int64_t id, int64_t ttl, storage::ApplyBatch& batch) {
  KEELSON_TRY_VALUE(known, batch.GetLease(id));
  if (known == absl::StrCat(ttl)) return absl::OkStatus();
  if (known) changes_.push_back({id, 0});
  batch.PutLease(id, absl::StrCat(ttl));
  changes_.push_back({id, ttl});
  return absl::OkStatus();
}

absl::Status LeaseBook::Revoke(int64_t id, storage::ApplyBatch& batch) {
  const auto known = batch.GetLease(id);
  if (!known.ok()) return known.status();
  if (!known->has_value()) return errors::LeaseNotFound();
  const auto keys = storage::AttachedKeys::Read(id, batch);
  if (!keys.ok()) return keys.status();
  return End(id, *keys, batch);
}

absl::Status LeaseBook::End(int64_t id, const storage::AttachedKeys& keys,
                            storage::ApplyBatch& batch) {
  if (HasOtherProtocols()) {
    KEELSON_TRY(zookeeper::EndSession(id, keys, batch));
    KEELSON_TRY(v2::Expire(keys, batch));
  }
  KEELSON_TRY(
      keys.ForEach([&batch](const std::string& key) { return batch.Delete(key).status(); }));
  batch.DeleteLease(id);
  changes_.push_back({id, 0});
  return absl::OkStatus();
}

absl::Status LeaseBook::Weigh(int64_t id, const storage::AttachedKeys& keys,
                              storage::ApplyBatch& batch) const {
  KEELSON_TRY(keys.ForEach([&batch](const std::string& key) { return batch.Get(key).status(); }));
  if (!HasOtherProtocols()) return absl::OkStatus();
  KEELSON_TRY(zookeeper::WeighSession(id, keys, batch));
  return v2::WeighExpiry(keys, batch);
}

absl::Status LeaseBook::Checkpoint(const v1::LeaseCheckpoint& checkpoint,
                                   storage::ApplyBatch& batch) {
  for (const auto& lease : checkpoint.lease()) {
    const auto known = batch.GetLease(lease.id());
    if (!known.ok()) return known.status();
    if (!known->has_value()) continue;
    const int64_t ttl = LeaseRecordTtl(**known);
    const int64_t remaining = std::clamp<int64_t>(lease.remaining_ttl(), 0, ttl);
    batch.PutLease(lease.id(),
                   remaining == 0 ? absl::StrCat(ttl) : absl::StrCat(ttl, " ", remaining));
    changes_.push_back({lease.id(), ttl, remaining});
  }
  return absl::OkStatus();
}

absl::Status LeaseBook::Expire(const v1::LeaseExpire& expire, storage::ApplyBatch& batch) {
  // Finished requests are not taken back: whether all is too much shows before the first ends.
  std::vector<storage::AttachedKeys> keys;
  for (const int64_t id : expire.id()) {
    KEELSON_TRY_VALUE(attached, storage::AttachedKeys::Read(id, batch));
    if (batch.has_work_limit()) KEELSON_TRY(Weigh(id, attached, batch));
    keys.push_back(std::move(attached));
  }
  batch.LimitWork(0);
  for (int i = 0; i < expire.id_size(); ++i) {
    // Each lease gets a revision of its own, as if it had been revoked alone.
    if (i > 0) {
      batch.EndRequest();
      batch.BeginRequest();
    }
    const int64_t id = expire.id(i);
    const auto known = batch.GetLease(id);
    if (!known.ok()) return known.status();
    if (!known->has_value()) continue;
    // An earlier end may have deleted some of the keys with their directory, but added none.
    absl::Status status = End(id, keys[static_cast<size_t>(i)], batch);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace keelson::server
