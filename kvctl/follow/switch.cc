#include "kvctl/follow/switch.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "kvctl/follow/compare.h"
#include "kvctl/follow/etcd_target.h"
#include "kvctl/follow/fence.h"
#include "kvctl/follow/follower.h"
#include "kvctl/follow/handover.h"
#include "kvctl/follow/keelson_target.h"
#include "kvctl/follow/probe.h"

namespace keelson::kvctl::follow {
namespace {

// Each kind keeps the decision in the log of the side that is Keelson.
class Switcher {
 public:
  Switcher(Side& source, Side& target, const SwitchOptions& options)
      : world_(source.world()), source_(source), target_(target), options_(options) {}

  SwitchResult Run() {
    const absl::StatusOr<v1::FollowStatus> status = target_.ReadStatus();
    result_.status = !status.ok()        ? status.status()
                     : target_.is_etcd() ? ToEtcd()
                                         : ToKeelson(*status);
    if (!result_.status.ok() && result_.writable == Writable::kUnknown) Undo();
    return result_;
  }

 private:
  absl::Status ToKeelson(const v1::FollowStatus& status) {
    KeelsonTarget target(target_, status);
    v1::FollowNote note = status.record().note();
    if (status.record().mode() == v1::FOLLOW_PRIMARY && note.equal_at() != 0 &&
        note.forced_at() == 0) {
      return CheckSwitchedBefore(note);
    }
    KEELSON_TRY(CheckFollows(status.record()));
    source_.Expect(note);
    absl::Status ready =
        note.equal_at() == 0 ? HandOverToKeelson(target, &note) : Resume(target, note);
    result_.revision = note.equal_at();
    if (ready.ok()) ready = CutClientsOff();
    // An abort by another command removes the fence, too.
    if (absl::IsDataLoss(ready)) return UnlessSwitched(target_, target.record().epoch(), ready);
    KEELSON_TRY(ready);
    KEELSON_TRY(Retry(world_, deadline_,
                      [&] { return target.Pass(v1::FOLLOW_PRIMARY, note, note.equal_at()); }));
    EndPause();
    return absl::OkStatus();
  }

  absl::Status HandOverToKeelson(KeelsonTarget& target, v1::FollowNote* note) {
    Handover handover(source_, target, options_.max_pause);
    KEELSON_TRY(NoteClientEndpoints(note));
    if (options_.check_protocols) KEELSON_TRY(options_.check_protocols(source_));
    KEELSON_TRY(UnlessSwitched(target_, target.record().epoch(), handover.Prepare()));
    ConnectLikeClients(*note);
    BeginPause();
    KEELSON_TRY(target.Pass(v1::FOLLOW_SWITCHING, *note));
    KEELSON_TRY(handover.FenceAndCatchUp(target.record().epoch(), deadline_).status());
    note->set_equal_at(target.revision());
    return target.Pass(v1::FOLLOW_SWITCHING, *note, note->equal_at());
  }

  // An earlier command has found both sides equal, and may have stopped the source.
  absl::Status Resume(KeelsonTarget& target, const v1::FollowNote& note) {
    ConnectLikeClients(note);
    BeginPause();
    KEELSON_TRY_VALUE(responds, SourceResponds(source_));
    if (!responds) return absl::OkStatus();
    const absl::StatusOr<FenceState> fence = ReadFence(source_, target_.id());
    if (IsTransient(fence.status())) return absl::OkStatus();  // It has no quorum.
    KEELSON_TRY(fence.status());
    if (!fence->is_up)
      return absl::DataLossError("the source accepts writes, so its fence has been removed");
    const absl::Status probed = ClientProbe(source_, {}).CheckCutOff(note.equal_at());
    if (!probed.ok() || !source_.is_etcd()) return probed;
    // A fenced etcd still changes its users.
    const Meanwhile idle = [this] { return CheckNotStopped(world_); };
    KEELSON_TRY_VALUE(users, UserReader(source_).Read(idle, UserReader::Doubt::kAlways));
    return target.SetUsers(users, idle);
  }

  // A repeated command must not take the switch from another cluster for its own.
  absl::Status CheckSwitchedBefore(const v1::FollowNote& note) {
    if (!source_.IsNamedIn(note)) return CheckFollows({});
    result_.revision = note.equal_at();
    result_.writable = Writable::kTarget;
    return absl::OkStatus();
  }

  absl::Status CheckFollows(const v1::FollowRecord& record) const {
    const auto refusal = [this](const char* why) {
      return target_.Blame(absl::FailedPreconditionError(why));
    };
    switch (record.mode()) {
      case v1::FOLLOW_FOLLOWING:
      case v1::FOLLOW_SWITCHING:
        break;
      case v1::FOLLOW_COPYING:
        return refusal("it is still being copied; wait until `kvctl follow` has caught up");
      case v1::FOLLOW_FORCING:
        return refusal("a forced switch was interrupted; complete it with --force");
      case v1::FOLLOW_FENCED:
        return refusal("it is a former primary; let it follow its successor with `kvctl follow`");
      default:
        return refusal("it follows no cluster. --endpoints names the cluster to switch to");
    }
    if (!record.note().peer_is_etcd() || options_.move_clients) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "a switch from etcd needs --move-clients COMMAND, because a fenced etcd still serves reads "
        "and renews leases. The command must make etcd unreachable for its clients");
  }

  // A fenced Keelson cluster refuses its clients by itself.
  absl::Status NoteClientEndpoints(v1::FollowNote* note) {
    *note = source_.AsPeer();
    if (!source_.is_etcd()) return RefuseClientEndpoints();
    KEELSON_TRY_VALUE(endpoints, FindClientEndpoints(source_, options_.client_endpoints));
    note->mutable_client_endpoints()->Add(endpoints.begin(), endpoints.end());
    return absl::OkStatus();
  }

  absl::Status RefuseClientEndpoints() const {
    if (options_.client_endpoints.empty()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "--client-endpoints is only for a switch from etcd; a fenced Keelson cluster refuses its "
        "clients by itself");
  }

  void ConnectLikeClients(const v1::FollowNote& note) {
    std::vector<std::string> endpoints = options_.client_endpoints;
    if (endpoints.empty())
      endpoints.assign(note.client_endpoints().begin(), note.client_endpoints().end());
    clients_.emplace(source_, std::move(endpoints));
  }

  absl::Status CutClientsOff() {
    KEELSON_TRY(CheckNotStopped(world_));
    KEELSON_TRY(MoveClients(deadline_ - world_.Now()));
    // A graceful stop of etcd, or the reload of a balancer, may take some seconds.
    return Retry(world_, std::min(deadline_, world_.Now() + absl::Seconds(15)),
                 [this] { return clients_->CheckCutOff(result_.revision); });
  }

  absl::Status MoveClients(absl::Duration timeout) {
    if (!options_.move_clients) return absl::OkStatus();
    world_.Say("Moving the clients.");
    result_.has_moved_clients = true;
    return options_.move_clients(timeout);
  }

  // etcd accepts writes all along, so the decision comes before the clients move.
  absl::Status ToEtcd() {
    KEELSON_TRY(CheckPair(source_, target_));
    KEELSON_TRY(RefuseClientEndpoints());
    KEELSON_TRY_VALUE(fence, ReadFence(source_, target_.id()));
    result_.revision = fence.is_up ? fence.record.note().equal_at() : 0;
    if (result_.revision == 0) KEELSON_TRY(HandOverToEtcd());
    result_.writable = Writable::kTarget;
    absl::Status moved = MoveClients(options_.max_pause);
    if (fenced_at_) EndPause();
    return moved;
  }

  absl::Status HandOverToEtcd() {
    if (options_.check_protocols) KEELSON_TRY(options_.check_protocols(source_));
    KEELSON_TRY_VALUE(before, target_.ReadStatus());
    KEELSON_TRY(CompareBriefly(source_, target_, before.revision()));
    EtcdKeeper keeper(target_, /*is_of_switch=*/true);
    KEELSON_TRY(Retry(world_, world_.Now() + absl::Seconds(20), [&] {
      keeper.Confirm();
      const absl::Status locked = keeper.Lock();
      return absl::IsAborted(locked) ? absl::UnavailableError(locked.message()) : locked;
    }));
    KEELSON_TRY_VALUE(status, target_.ReadStatus());
    EtcdTarget target(target_, source_, keeper, status.revision());
    Handover handover(source_, target, options_.max_pause);
    KEELSON_TRY(handover.Prepare());
    BeginPause();
    KEELSON_TRY_VALUE(fence, handover.FenceAndCatchUp(0, deadline_));
    // Each holder's last renewal was before the fence, so no lease ends earlier than it expects.
    KEELSON_TRY(Retry(world_, deadline_, [&] { return keeper.RenewAll(); }));
    KEELSON_TRY(Retry(world_, deadline_, [&] { return target.Beat({}).status(); }));
    KEELSON_TRY(CheckNotStopped(world_));
    v1::FollowNote note = target_.AsPeer();
    note.set_equal_at(target.revision());
    result_.revision = note.equal_at();
    return Retry(world_, deadline_, [&] {
      return source_.Pass(&fence.record, v1::FOLLOW_FENCED, note, note.equal_at());
    });
  }

  void BeginPause() {
    result_.writable = Writable::kUnknown;
    fenced_at_ = world_.Now();
    deadline_ = *fenced_at_ + options_.max_pause;
  }

  void EndPause() {
    result_.writable = Writable::kTarget;
    result_.pause = world_.Now() - *fenced_at_;
  }

  void Undo() {
    world_.Say("The switch has failed, and is being undone.");
    const SwitchResult undone = AbortSwitch(source_, target_);
    if (undone.writable != Writable::kUnchanged) result_.writable = undone.writable;
    if (undone.writable == Writable::kTarget) result_.revision = undone.revision;
    // The response to the promotion was lost, or another command has completed the switch.
    if (undone.writable == Writable::kTarget && !target_.is_etcd())
      result_.status = absl::OkStatus();
    if (result_.writable == Writable::kUnknown)
      world_.Say(absl::StrCat("It cannot be undone: ", undone.status.message(), "."));
  }

  World& world_;
  Side& source_;
  Side& target_;
  const SwitchOptions& options_;
  SwitchResult result_;
  std::optional<ClientProbe> clients_;
  std::optional<absl::Duration> fenced_at_;
  absl::Duration deadline_;
};

}  // namespace

SwitchResult Switch(Side& source, Side& target, const SwitchOptions& options) {
  return Switcher(source, target, options).Run();
}

}  // namespace keelson::kvctl::follow
