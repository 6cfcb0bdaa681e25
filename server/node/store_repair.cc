#include "server/node/store_repair.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/node/log_caller.h"

namespace keelson::server {
namespace {

using RecordState = RepairRecord::State;

// In election timeouts.
constexpr int kRepairTimeout = 12;
constexpr int kAuditTimeout = 3;
constexpr int kWaitForPeers = 3;
constexpr int kWaitForLeader = 2;
constexpr int kMaxPause = 60;

}  // namespace

StoreRepair::StoreRepair(const NodeOptions& options, Environment environment, RepairRecord record)
    : options_(options), env_(std::move(environment)), record_(record), since_(env_.loop->Now()) {
  if (record_.state == RecordState::kReplaced) phase_ = Phase::kClearing;
  if (damaged()) phase_ = FirstPhase();
}

StoreRepair::Phase StoreRepair::FirstPhase() const {
  return record_.repairs < options_.max_store_repairs ? Phase::kSearching : Phase::kStaysOut;
}

void StoreRepair::Enter(Phase phase, Duration timeout) {
  phase_ = phase;
  deadline_ = env_.loop->Now() + timeout;
}

void StoreRepair::Save() {
  RunBeside(
      *env_.runner, Runner::Lane::kStore, lifetime_,
      [fs = env_.fs, dir = options_.data_dir, record = record_] {
        return SaveRepairRecord(*fs, dir, record);
      },
      [this](const absl::Status& status) {
        if (!status.ok() && !absl::IsResourceExhausted(status)) env_.on_failed(status);
      });
}

void StoreRepair::Begin(const std::string& cause) {
  if (found_damage()) return;
  by_alarm_ = false;
  if (!damaged()) LeaveService(cause);
  Save();
}

void StoreRepair::OnAlarm(bool raised) {
  // Below `cleared_at`, the member is replaying the alarm of an earlier repair.
  if (raised && phase_ == Phase::kHealthy && env_.core->applied() >= record_.cleared_at) {
    by_alarm_ = true;
    LeaveService("the cluster has raised the alarm CORRUPT for this member");
  } else if (!raised && by_alarm_ && (phase_ == Phase::kSearching || phase_ == Phase::kStaysOut)) {
    record_.state = RecordState::kHealthy;
    Enter(Phase::kHealthy);
    env_.logger->Warn(kNodeCaller, "the alarm was disarmed; the member serves without a repair");
  }
}

void StoreRepair::LeaveService(const std::string& cause) {
  record_.state = RecordState::kDamaged;
  since_ = env_.loop->Now();
  asked_ = raft::NodeId();
  Enter(FirstPhase());
  has_evidence_ = true;
  RunBeside(*env_.runner, Runner::Lane::kStore,
            [fs = env_.fs, dir = options_.data_dir, root = env_.root, cause] {
              KeepEvidence(*fs, dir, root, cause).IgnoreError();
            });
  env_.logger->Error(kNodeCaller, "the store needs a repair; the member serves no clients",
                     {{"cause", cause}, {"evidence", DamageDirectory(options_.data_dir)}});
}

void StoreRepair::Tick(Instant now, bool disk_full) {
  if (disk_full && std::exchange(has_evidence_, false)) {
    RunBeside(*env_.runner, Runner::Lane::kStore,
              [fs = env_.fs, dir = options_.data_dir] { RemoveEvidence(*fs, dir).IgnoreError(); });
  }
  if (damaged()) Announce(now);
  if (phase_ == Phase::kFetching && now >= deadline_) Reject("the transfer makes no progress");
  if (phase_ == Phase::kSearching && now >= std::max(deadline_, leader_sends_until_)) AskNext(now);
  if (audit_ != nullptr) TickAudit(now);
  if (audit_ == nullptr && candidate_) TrySwitch(now);
  // The last announcement takes another connection. If it arrived later, it would renew the alarm.
  if (phase_ == Phase::kClearing && now >= announce_at_) ClearAlarm();
  const bool proven = phase_ == Phase::kHealthy && now - since_ > options_.forget_repairs_after;
  if (proven && std::exchange(record_.repairs, 0) > 0) Save();
}

void StoreRepair::NoteMembers() {
  for (const auto& [id, info] : env_.core->configuration().members) {
    if (id != env_.core->id()) peers_.insert(id);
  }
}

void StoreRepair::Announce(Instant now) {
  NoteMembers();
  if (now < announce_at_) return;
  announce_at_ = now + options_.election_timeout / 2;
  for (const raft::NodeId peer : peers_) {
    if (found_damage()) env_.send(peer, RepairMessage{RepairMessage::Kind::kDamaged});
  }
  if (phase_ != Phase::kStaysOut || now < complain_at_) return;
  complain_at_ = now + std::chrono::minutes(10);
  env_.logger->Error(
      kNodeCaller,
      absl::StrCat("the store is damaged after ", record_.repairs,
                   " recent repairs, so the member stays out of service. Check its disk and "
                   "memory, then replace the member (kvctl member replace), or delete ",
                   DamageDirectory(options_.data_dir), " and restart it to allow more repairs"));
}

void StoreRepair::AskNext(Instant now) {
  const raft::Index base = env_.core->first_index().Prev();
  deadline_ = now + options_.election_timeout;
  const bool resumes = std::exchange(resumes_, false);
  if (!resumes) furthest_chunk_ = {};
  for (auto next = resumes ? peers_.lower_bound(asked_) : peers_.upper_bound(asked_);
       next != peers_.end(); ++next) {
    asked_ = *next;
    if (env_.send(asked_,
                  RepairMessage{RepairMessage::Kind::kRequest, base, env_.core->last().index}))
      return;
  }
  asked_ = raft::NodeId();
  const bool alone = env_.core->configuration().members.size() == 1;
  if (!alone && now - since_ < kWaitForPeers * options_.election_timeout) return;
  if (base.IsNone()) {
    env_.logger->Warn(kNodeCaller, "no peer sends its state; rebuilding the store from the log");
    return Open(
        [fs = env_.fs, root = env_.root, options = env_.store_options] {
          return storage::SealEmptyGeneration(fs, root, options);
        },
        /*audit=*/false);
  }
  if (now < complain_at_ || now - offered_at_ < kRepairTimeout * options_.election_timeout) return;
  complain_at_ = now + std::chrono::minutes(1);
  env_.logger->Error(kNodeCaller,
                     "the store cannot be repaired: no healthy peer is reachable, and the log is "
                     "not complete. Start a healthy member, or restore the cluster from a backup "
                     "(kvd snapshot restore)");
}

void StoreRepair::OnMessage(raft::NodeId from, const RepairMessage& message) {
  if (from != asked_ || !AwaitsState()) return;
  if (message.kind == RepairMessage::Kind::kRefused) {
    return phase_ == Phase::kFetching ? BackOff() : Enter(Phase::kSearching);
  }
  offered_at_ = env_.loop->Now();
  Enter(Phase::kFetching, kRepairTimeout * options_.election_timeout);
}

bool StoreRepair::TakesChunk(const SnapshotChunk& chunk) {
  if (!AwaitsState()) return !chunk.repair;
  const Instant now = offered_at_ = env_.loop->Now();
  if (!chunk.repair) {
    leader_sends_until_ = now + kWaitForLeader * options_.election_timeout;
    Enter(Phase::kSearching);
    return true;
  }
  if (now < leader_sends_until_) return false;
  if (const std::pair at(chunk.file, chunk.offset); at > furthest_chunk_) {
    furthest_chunk_ = at;
    resumes_ = true;
  }
  Enter(Phase::kFetching, kRepairTimeout * options_.election_timeout);
  return true;
}

bool StoreRepair::OnReceived(uint64_t generation) {
  if (!AwaitsState()) return false;
  resumes_ = false;
  Open([generation] { return generation; }, /*audit=*/true);
  return true;
}

void StoreRepair::OnSnapshotInstalled(storage::ReadViewPtr view) {
  Replayed();
  if (!AwaitsState() && phase_ != Phase::kVerifying) return;
  DropCandidate();
  Enter(Phase::kVerifying);
  Audit(std::move(view));
}

void StoreRepair::Open(const std::function<absl::StatusOr<uint64_t>()>& generation, bool audit) {
  using Opened = absl::StatusOr<storage::OpenedStore>;
  Enter(Phase::kVerifying, kRepairTimeout * options_.election_timeout);
  RunBeside(
      *env_.runner, Runner::Lane::kStore, lifetime_,
      [fs = env_.fs, root = env_.root, options = env_.store_options, generation]() -> Opened {
        const auto number = generation();
        if (!number.ok()) return number.status();
        Opened made = storage::OpenGeneration(fs, root, *number, options);
        if (!made.ok()) storage::ReleaseGeneration(fs, root, *number).IgnoreError();
        return made;
      },
      [this, audit, attempt = attempt_](Opened opened) {
        if (attempt != attempt_) {
          if (opened.ok()) env_.store_switch->Retire(*std::move(opened));
          return;
        }
        if (!opened.ok()) return Reject(std::string(ToStd(opened.status().message())));
        candidate_ = *std::move(opened);
        if (audit) Audit(candidate_->store->View());
      });
}

void StoreRepair::Audit(storage::ReadViewPtr view) {
  NoteMembers();
  audit_ = std::make_unique<StateAudit>(
      StateAudit::Environment{env_.loop, env_.runner, env_.send,
                              kAuditTimeout * options_.election_timeout},
      std::move(view), peers_, env_.random());
}

void StoreRepair::OnAnswer(raft::NodeId from, const StateAnswer& answer) {
  if (audit_ != nullptr) audit_->OnAnswer(from, answer);
}

void StoreRepair::TickAudit(Instant now) {
  audit_->Tick(now);
  const std::optional<absl::Status> result = audit_->result();
  if (!result) return;
  audit_ = nullptr;
  if (!result->ok()) {
    Reject(std::string(ToStd(result->message())));
    BackOff();
  } else if (candidate_) {
    Enter(Phase::kVerifying, kRepairTimeout * options_.election_timeout);
  } else {
    CountRepair(Phase::kClearing);
  }
}

// The state must lie within the committed part of the log, so the log needs no change.
void StoreRepair::TrySwitch(Instant now) {
  const raft::Index index = candidate_->store->applied().index;
  if (index.Next() < env_.core->first_index() || candidate_->generation < env_.generation()) {
    return Reject("the log has moved past the received state");
  }
  if (index > env_.core->View().handed_out || env_.store_switch->installing()) {
    if (now >= deadline_) Reject("the log does not reach the received state");
    return;
  }
  Enter(Phase::kSwitching);
  env_.on_switching();
  env_.store_switch->Substitute(*std::exchange(candidate_, std::nullopt), [this] {
    CountRepair(Phase::kReplaying);
    env_.on_switched();
  });
}

void StoreRepair::CountRepair(Phase next) {
  record_.state = RecordState::kReplaced;
  ++record_.repairs;
  failed_attempts_ = 0;
  Save();
  Enter(next);
  env_.logger->Info(kNodeCaller, "replaced the damaged store; catching up with the log");
}

void StoreRepair::Replayed() {
  if (phase_ == Phase::kReplaying) Enter(Phase::kClearing);
}

void StoreRepair::Reject(const std::string& why) {
  env_.logger->Warn(kNodeCaller, "an attempt to repair the store failed", {{"error", why}});
  DropCandidate();
  Enter(Phase::kSearching, options_.election_timeout);
}

// Each attempt may transfer the whole state.
void StoreRepair::BackOff() {
  Enter(Phase::kSearching, std::min(++failed_attempts_, kMaxPause) * options_.election_timeout);
}

void StoreRepair::DropCandidate() {
  ++attempt_;
  audit_ = nullptr;
  if (candidate_) env_.store_switch->Retire(*std::exchange(candidate_, std::nullopt));
}

// The entry is proposed even if no alarm is known here, so that it follows any that was raised.
void StoreRepair::ClearAlarm() {
  if (std::exchange(clearing_, true)) return;
  env_.clear_alarm([this, repairs = record_.repairs](bool cleared) {
    clearing_ = false;
    if (!cleared || phase_ != Phase::kClearing || repairs != record_.repairs) return;
    record_.state = RecordState::kHealthy;
    record_.cleared_at = env_.core->applied();
    Save();
    Enter(Phase::kHealthy);
    const Duration took = env_.loop->Now() - std::exchange(since_, env_.loop->Now());
    env_.logger->Info(
        kNodeCaller, "the store is repaired; the member serves clients again",
        {{"took-ms", took.count() / 1000000}, {"repairs", uint64_t{record_.repairs}}});
  });
}

}  // namespace keelson::server
