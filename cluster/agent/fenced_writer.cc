#include "cluster/agent/fenced_writer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "cluster/model/keys.h"

namespace keelson::agent {
namespace {

constexpr size_t kMaxPerTxn = 60;
static_assert(kMaxPerTxn * schedule::kMaxWritesOfAction <= 128, "the store's limit of operations");
constexpr size_t kMaxInFlight = 48;
// Hosts may have joined or failed since an older decision.
constexpr absl::Duration kMaxDecisionAge = absl::Seconds(1);

bool IsTransaction(const schedule::Action& action) {
  return std::holds_alternative<schedule::Transaction>(action.change);
}

client::Txn FencedTxn(int64_t fence, const std::vector<schedule::Action>& actions) {
  client::Txn txn;
  txn.If(client::Compare::CreateRevision(cluster_keys::kScheduler).Equals(fence));
  for (const schedule::Action& action : actions) {
    if (const auto* const transaction = std::get_if<schedule::Transaction>(&action.change)) {
      for (const auto& [key, revision] : transaction->unchanged)
        txn.If(client::Compare::ModRevision(key).Equals(revision));
    }
    for (schedule::Write& write : schedule::WritesOf(action)) {
      txn.Then(write.value ? client::Op::Put(std::move(write.key), *std::move(write.value))
                           : client::Op::Delete(client::KeyRange::Key(write.key)));
    }
  }
  return txn;
}

}  // namespace

client::Future<FencedWriter::Outcome> FencedWriter::Write(std::vector<schedule::Action> actions,
                                                          int64_t fence, More more) {
  KEELSON_CHECK(!actions.empty(), "a write has at least one action");
  KEELSON_CHECK(!done_ && in_flight_ == 0, "one decision is written at a time");
  queued_.assign(std::make_move_iterator(actions.begin()), std::make_move_iterator(actions.end()));
  more_ = std::move(more);
  fence_ = fence;
  deadline_ = loop_.Now() + kMaxDecisionAge;
  outcome_ = Outcome::kWritten;
  auto outcome = done_.emplace(loop_).GetFuture();
  SendQueued();
  return outcome;
}

void FencedWriter::SendQueued() {
  KEELSON_CHECK(done_.has_value(), "a write is in progress");
  if (outcome_ != Outcome::kWritten || loop_.Now() >= deadline_) {
    queued_.clear();
    more_ = nullptr;
  }
  while (!queued_.empty() && in_flight_ < kMaxInFlight) {
    auto end = queued_.begin() + static_cast<ptrdiff_t>(std::min(queued_.size(), kMaxPerTxn));
    // A Transaction goes alone, so that its comparisons fail no other action.
    end = std::max(std::find_if(queued_.begin(), end, IsTransaction), queued_.begin() + 1);
    std::vector<schedule::Action> actions(std::make_move_iterator(queued_.begin()),
                                          std::make_move_iterator(end));
    queued_.erase(queued_.begin(), end);
    client::Txn txn = FencedTxn(fence_, actions);
    scope_.Spawn(Commit(std::move(actions), std::move(txn)));
  }
  if (queued_.empty() && more_ && !asking_) scope_.Spawn(AskForMore());
  if (in_flight_ == 0 && !asking_) std::exchange(done_, std::nullopt)->Set(outcome_);
}

Background FencedWriter::AskForMore() {
  asking_ = true;
  // Responses and watch events that have arrived meanwhile are handled first.
  KEELSON_AWAIT(loop_.Sleep(absl::ZeroDuration()));
  asking_ = false;
  if (more_) {
    std::vector<schedule::Action> actions = more_();
    if (actions.empty()) more_ = nullptr;
    queued_.assign(std::make_move_iterator(actions.begin()),
                   std::make_move_iterator(actions.end()));
  }
  SendQueued();
}

Background FencedWriter::Commit(std::vector<schedule::Action> actions, client::Txn txn) {
  ++in_flight_;
  KEELSON_AWAIT_RESULT(result, client_.kv().CommitAsync(txn));
  --in_flight_;
  // With authentication on, the scheduler's permissions end with its leadership.
  const bool refused = result.ok() && !result->succeeded;
  if (absl::IsPermissionDenied(result.status()) || (refused && !IsTransaction(actions.front()))) {
    outcome_ = Outcome::kFenced;
  } else if (!result.ok() || refused) {
    if (outcome_ == Outcome::kWritten) outcome_ = Outcome::kUnknown;
  } else {
    for (schedule::Action& action : actions)
      cache_.ApplyOwn(std::move(action), result->header.revision);
  }
  SendQueued();
}

}  // namespace keelson::agent
