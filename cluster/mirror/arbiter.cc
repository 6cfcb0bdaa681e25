#include "cluster/mirror/arbiter.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/try.h"
#include "cluster/mirror/controllers/mutants.h"
#include "cluster/model/codec.h"

namespace keelson::mirror {
namespace {

// The lost copy may have been on the host of the member that is asked first.
const client::CallOptions kArbiterCall{.timeout = absl::Seconds(2)};

std::string RecordKeyOf(const Claim& claim) { return model::KeyFor<model::Mirror>({claim.mirror}); }

std::string StateKeyOf(const Claim& claim) {
  return model::KeyFor<model::CopyState>({claim.mirror, claim.host});
}

absl::StatusOr<Snapshot> SnapshotOf(const client::TxnResult& read, const Claim& claim) {
  const auto& records = std::get<client::GetResult>(read.responses.at(0)).kvs;
  const auto& states = std::get<client::GetResult>(read.responses.at(1)).kvs;
  if (records.empty()) return absl::FailedPreconditionError("the store has no record of it");
  KEELSON_TRY_VALUE(record, model::DecodeText<model::Mirror>(records[0].value));
  const bool went_back = record.store == claim.saved.store && record.version < claim.saved.version;
  if (record.store != StoreName(read.header.cluster_id) || went_back)
    return absl::FailedPreconditionError("the store was restored, and not all hosts have reported");
  if (record.primary != claim.host || record.term != claim.term || record.removed)
    return absl::FailedPreconditionError("this host's term as the primary has ended");
  Snapshot snapshot{std::move(record), records[0].value};
  if (states.empty()) return snapshot;
  snapshot.state_revision = states[0].mod_revision;
  if (auto state = model::DecodeText<model::CopyState>(states[0].value); state.ok())
    snapshot.state = *std::move(state);
  return snapshot;
}

client::Future<client::Done> WriteState(client::Kv kv, Claim claim, Snapshot before,
                                        model::CopyState state) {
  client::Txn txn;
  txn.If(client::Compare::Value(RecordKeyOf(claim)).Equals(before.record_text));
  if (state.current)
    txn.If(client::Compare::ModRevision(StateKeyOf(claim)).Equals(before.state_revision));
  txn.Then(client::Op::Put(StateKeyOf(claim), ToJson(state)));
  KEELSON_AWAIT_VALUE(result, kv.CommitAsync(txn, kArbiterCall));
  // A store that was restored since the read may have the same record.
  if (!result.succeeded || StoreName(result.header.cluster_id) != before.record.store)
    co_return absl::AbortedError("its records have changed meanwhile");
  co_return client::Done();
}

}  // namespace

std::string StoreName(uint64_t cluster_id) { return absl::StrCat(absl::Hex(cluster_id)); }

client::Future<Snapshot> ReadSnapshot(client::Kv kv, Claim claim) {
  client::Txn txn;
  txn.Then(client::Op::Get(client::KeyRange::Key(RecordKeyOf(claim))))
      .Then(client::Op::Get(client::KeyRange::Key(StateKeyOf(claim))));
  KEELSON_AWAIT_VALUE(read, kv.CommitAsync(txn, kArbiterCall));
  co_return SnapshotOf(read, claim);
}

client::Future<client::Done> Fence(client::Kv kv, Claim claim, model::Millis now) {
  KEELSON_AWAIT_RESULT(before, ReadSnapshot(kv, claim));
  if (mirror::kMutantAcknowledgedBeforeFence && !before.ok() &&
      !absl::IsFailedPrecondition(before.status()))
    co_return client::Done();
  if (!before.ok()) co_return before.status();
  model::CopyState state{.epoch = before->record.epoch, .term = claim.term, .since = now};
  if (before->state && !before->state->current && before->state->term == claim.term)
    state.since = before->state->since;
  KEELSON_AWAIT_RESULT(written, WriteState(kv, claim, *before, state));
  co_return written;
}

client::Future<client::Done> MarkCurrent(client::Kv kv, Claim claim, Snapshot before,
                                         model::Millis now) {
  // The epoch is that of the connection. If the record has a later one, the mark has no effect.
  const model::CopyState state{claim.saved.epoch, claim.term, true, now};
  return WriteState(std::move(kv), std::move(claim), std::move(before), state);
}

}  // namespace keelson::mirror
