// What the member does about damaged and differing states: finds them, names them, and keeps a
// member whose state is wrong out of service (README, "When a state is wrong").
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "server/apply/errors.h"
#include "server/node/log_caller.h"
#include "server/node/log_directory.h"
#include "server/node/node_impl.h"

namespace keelson::server {
namespace {

// Files are read so many bytes at once, but whole, and so many in a second.
constexpr uint64_t kVerifyBytes = 8 << 20;
constexpr uint64_t kVerifyRate = 16 << 20;

Duration PauseAfter(uint64_t bytes) {
  return std::chrono::milliseconds(std::max(bytes, kVerifyBytes) * 1000 / kVerifyRate);
}

// A process can go on writing to files that were deleted, and loses all of it at its end.
absl::Status CheckStillThere(storage::FileSystem& fs, const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    if (fs.Exists(directory).value_or(true)) continue;
    return absl::AbortedError(
        absl::StrCat(directory, " was deleted or moved while the member was running"));
  }
  return absl::OkStatus();
}

}  // namespace

void Node::Impl::MakeStateCheck() {
  StateCheck::Environment environment;
  environment.loop = seams.loop;
  environment.runner = seams.runner;
  environment.self = identity.member;
  environment.boot_id = boot_id;
  environment.view = [this] { return machine->store().View(); };
  environment.send = [this](raft::NodeId to, PeerMessage message) {
    if (network == nullptr || stopped_) return false;
    peers_wait_ = true;
    return network->Send(to, std::move(message));
  };
  environment.configuration = [this]() -> const raft::Configuration& {
    return core->committed_configuration();
  };
  environment.on_difference = [this](const std::vector<raft::NodeId>& wrong) {
    OnDifference(wrong);
  };
  environment.on_damage = [this](const absl::Status& status) { OnDamage(status); };
  StateCheck::Limits limits;
  limits.walk = options.corrupt_check_time;
  state_check = std::make_unique<StateCheck>(std::move(environment), limits);
}

void Node::Impl::TickCheck(Instant now) {
  state_check->Tick(now,
                    caught_up_ && !OutOfService() && core->IsLeader() && core->HasQuorumContact());
  VerifyFiles(now);
  TickRepair(now);
  TellOwnDamage();
}

void Node::Impl::VerifyFiles(Instant now) {
  if (options.corrupt_check_time == Duration(0) || verifying_ || repair->damaged() ||
      now < verify_due_) {
    return;
  }
  verifying_ = true;
  std::shared_ptr<storage::VerifyJob> job =
      machine->store().StartVerify(verify_next_, kVerifyBytes);
  RunBeside(
      *seams.runner, Runner::Lane::kStore, lifetime_,
      [job, fs = seams.fs, directories = std::vector{options.data_dir, LogDirectory(options)}] {
        const absl::Status there = CheckStillThere(*fs, directories);
        return there.ok() ? job->Run() : there;
      },
      [this, job, generation = machine->generation()](const absl::Status& status) {
        if (stopped_) return;
        if (absl::IsAborted(status)) return Fatal(status);
        verifying_ = false;
        const bool same_store = generation == machine->generation();
        verify_next_ = same_store ? job->next() : 0;
        const Duration pause = PauseAfter(job->bytes());
        verify_due_ = seams.loop->Now() +
                      (verify_next_ == 0 ? std::max(options.corrupt_check_time, pause) : pause);
        if ((absl::IsDataLoss(status) || absl::IsNotFound(status)) && same_store) OnDamage(status);
      });
}

void Node::Impl::OnDamage(const absl::Status& status) {
  if (repair->found_damage() || stopped_) return;
  if (!IsStoreDamage(status)) return Fatal(status);
  repair->Begin(std::string(ToStd(status.message())));
  seams.logger->Error(
      kNodeCaller, "this member's data is damaged",
      {{"member", Hex(identity.member.value())}, {"error", ToStd(status.message())}});
  LeaveServiceIfCorrupt();
  TellOwnDamage();
}

// Until the cluster knows it.
void Node::Impl::TellOwnDamage() {
  if (repair->found_damage() && caught_up_ && !Detached())
    own_entries->RaiseCorrupt(identity.member);
}

void Node::Impl::OnDifference(const std::vector<raft::NodeId>& wrong) {
  const ClusterFacts& facts = machine->facts();
  for (const raft::NodeId member : wrong) {
    if (facts.HasAlarm(member.value(), AlarmKind::kCorrupt)) continue;
    seams.logger->Error(kNodeCaller, "a member's state differs from that of a quorum",
                        {{"member", Hex(member.value())}});
    own_entries->RaiseCorrupt(member);
  }
  if (!wrong.empty() || facts.HasAlarm(0, AlarmKind::kCorrupt)) return;
  seams.logger->Error(kNodeCaller,
                      "the members' states differ, and no quorum agrees: nobody can tell which is "
                      "right. Writes are refused. Keep the member whose data is right (kvctl "
                      "endpoint hashkv tells them apart), replace the others, then clear the alarm "
                      "(kvctl alarm disarm)");
  own_entries->RaiseCorrupt(raft::NodeId());
}

bool Node::Impl::OutOfService() const {
  return repair->phase() != StoreRepair::Phase::kHealthy ||
         machine->facts().IsOutOfService(identity.member.value());
}

// A store that has been replaced is right, and the end of its alarm may need a peer that lags.
bool Node::Impl::MaySendState() const {
  return !OutOfService() || repair->phase() == StoreRepair::Phase::kClearing;
}

void Node::Impl::LeaveServiceIfCorrupt() {
  if (std::exchange(sends_state_, MaySendState()) && !sends_state_) {
    for (const raft::PeerStatus& peer : core->View().peers) snapshot_sender->OnClosed(peer.id);
    snapshot_sender->DropKept();
  }
  if (std::exchange(left_service_, OutOfService()) || !left_service_) return;
  repair_sender->EndReign();
  repair_sender->DropKept();
  watches->EndAll(errors::Corrupt());
  ReportDiscontinuity();
}

}  // namespace keelson::server
