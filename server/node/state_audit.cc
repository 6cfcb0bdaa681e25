#include "server/node/state_audit.h"

#include <algorithm>
#include <utility>

namespace keelson::server {
namespace {

constexpr PieceLimit kAuditPiece = {.pairs = 16384, .bytes = 16 << 20};

}  // namespace

StateAudit::StateAudit(Environment environment, storage::ReadViewPtr view, raft::NodeSet peers,
                       uint64_t first_sequence)
    : env_(std::move(environment)),
      view_(std::move(view)),
      peers_(std::move(peers)),
      sequence_(first_sequence) {
  piece_.revision = view_->revision();
  Hash(std::make_shared<PieceHash>(view_, piece_, kAuditPiece));
}

void StateAudit::Hash(const std::shared_ptr<PieceHash>& hash) {
  RunBeside(
      *env_.runner, Runner::Lane::kRead, lifetime_, [hash] { return hash->Step({}); },
      [this, hash](const absl::StatusOr<bool>& whole) {
        if (whole.ok()) return *whole ? Ask(*hash) : Hash(hash);
        result_ = whole.status();
      });
}

void StateAudit::Ask(const PieceHash& hash) {
  piece_ = hash.piece();
  hash_ = hash.hash();
  agreeing_ = differing_ = 0;
  compacted_ = false;
  deadline_ = env_.loop->Now() + env_.timeout;
  const StateQuestion question{++sequence_, view_->applied().index, view_->revision(), piece_};
  for (const raft::NodeId peer : peers_) {
    if (env_.send(peer, question)) awaited_.insert(peer);
  }
  if (awaited_.empty()) Judge();
}

void StateAudit::OnAnswer(raft::NodeId from, const StateAnswer& answer) {
  if (answer.sequence != sequence_ || awaited_.erase(from) == 0) return;
  if (answer.outcome == StateAnswer::Outcome::kHashed) {
    ++(answer.hash == hash_ ? agreeing_ : differing_);
  } else if (answer.outcome == StateAnswer::Outcome::kOtherRevision) {
    ++differing_;
  } else if (answer.compacted) {
    compacted_ = true;
  } else {
    peers_.erase(from);
  }
  if (awaited_.empty()) Judge();
}

void StateAudit::Tick(Instant now) {
  if (awaited_.empty() || now < deadline_) return;
  for (const raft::NodeId peer : std::exchange(awaited_, {})) peers_.erase(peer);
  Judge();
}

void StateAudit::Judge() {
  if (agreeing_ <= differing_ && !(compacted_ && differing_ == 0)) {
    result_ = absl::AbortedError("the other members do not confirm the received state");
    return;
  }
  const bool pairs = piece_.kind == StatePiece::Kind::kPairs;
  StatePiece next{.revision = view_->revision()};
  if (pairs && piece_.end) {
    next.begin = *piece_.end;
  } else {
    next.kind = StatePiece::Kind::kChanges;
    next.first_revision =
        (pairs ? std::max<int64_t>(view_->compact_revision(), 1) : piece_.revision) + 1;
  }
  if (next.first_revision > next.revision) {
    result_ = absl::OkStatus();
    return;
  }
  Hash(std::make_shared<PieceHash>(view_, next, kAuditPiece));
}

}  // namespace keelson::server
