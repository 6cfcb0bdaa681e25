#include "cluster/mirror/replica.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/agent/volumes/trash.h"
#include "cluster/mirror/device_calls.h"
#include "cluster/mirror/outsiders.h"
#include "cluster/model/codec.h"
#include "cluster/model/move.h"

namespace keelson::mirror {

Replica::Replica(const Context& context, agent::SavedFile& file, std::string name,
                 model::SavedMirror saved)
    : context_(context),
      file_(file),
      name_(std::move(name)),
      device_(DeviceOf(context.data_directory, name_, saved.record)),
      saved_(std::move(saved)) {}

Background Replica::Run() {
  while (!forgotten_) {
    KEELSON_AWAIT_RESULT(changed, Reconcile());
    const bool is_active = changed.value_or(false) || hanging_ || saved_.record.handing_over;
    if (!forgotten_) KEELSON_AWAIT(context_.loop().Sleep(absl::Milliseconds(is_active ? 50 : 250)));
  }
}

const model::Mirror* Replica::ValidRecord() const {
  if (!context_.host.cache().is_complete()) return nullptr;
  const model::Mirror* const record = FindMirror(context_.view(), name_);
  if (record == nullptr || record->store != context_.store()) return nullptr;
  const bool is_older =
      record->store == saved_.record.store && record->version < saved_.record.version;
  return is_older ? nullptr : record;
}

Future<bool> Replica::Reconcile() {
  if (const model::Mirror* const record = ValidRecord();
      record != nullptr && *record != saved_.record) {
    if (record->epoch != saved_.record.epoch) connects_ = 0;
    saved_.record = *record;
    file_.MarkChanged();
  }
  if (!saved_.record.kept.contains(context_.name())) kept_contents_.reset();
  if (saved_.record.move_to && contents() != nullptr && !searching_)
    scope_.Spawn(SearchOutsiders());
  KEELSON_AWAIT_RESULT(durable, file_.Flush());
  const bool was_hanging = hanging_;
  KEELSON_AWAIT_OK(Observe());
  const Step step = NextStep(CurrentFacts());
  const bool is_due = context_.loop().Now() >= retry_at_[step];
  // These may keep failing, and containers must not wait for them.
  const bool is_optional = step == Step::kGrow || step == Step::kRefuseFlushes;
  const bool needs_file_system = is_optional ? is_due : MayHang(step) || step == Step::kAbandon;
  if (state_->mounted && !contents_ && !was_hanging && !needs_file_system)
    scope_.Spawn(LoadContents());
  RetireIfEmpty();
  if (step == Step::kNone && !hanging_) error_.reset();
  if (step == Step::kNone || !is_due) co_return false;
  // After a restore of the store, only the saved record proves what this host may have done.
  if (!durable.ok() && step != Step::kAbandon && step != Step::kFence) {
    NoteResult(step, durable.status());
    co_return false;
  }
  if (MayHang(step)) {
    if (!was_hanging) scope_.Spawn(PerformAside(step));
    co_return false;
  }
  KEELSON_AWAIT_RESULT(performed, Perform(step));
  NoteResult(step, performed.status());
  forgotten_ = step == Step::kForget;
  co_return performed.ok();
}

Future<Done> Replica::Observe() {
  // The mark is read first, so that a state from before a resync cannot refute it.
  const model::CopyState* const copy = FindCopyState(context_.view(), name_, saved_.record);
  std::optional<model::Millis> mark;
  if (copy != nullptr && copy->current && saved_.record.copy == context_.name()) mark = copy->since;
  KEELSON_AWAIT_RESULT(state, ObserveDevice(context_, device_));
  if (!state.ok()) {
    NoteResult(Step::kNone, state.status());
    co_return state.status();
  }
  if (state_ && state->connection != state_->connection &&
      state->connection >= Connection::kConnected)
    may_get_flushes_ = true;
  state_ = *state;
  if (mark && state->up && state->disk <= DiskState::kInconsistent &&
      state->connection != Connection::kSyncing)
    failed_after_ = mark;
  if (!state->up) kept_contents_.reset();
  if (!state->mounted) contents_.reset();
  if (state->connection >= Connection::kConnected) connects_ = 0;
  co_return Done();
}

Peering Replica::CurrentPeering() const { return PeeringOf(context_, saved_.record); }

// The scheduler removes the allocations of the containers that use the volumes.
bool Replica::IsInUse() const {
  return absl::c_any_of(context_.host.statuses(), [this](const auto& entry) {
    const model::TaskStatus& status = entry.second;
    if (!status.running || !status.slot || status.slot->app() != saved_.record.app) return false;
    const auto& allocations = context_.host.local_state().allocations;
    const auto allocation = allocations.find(entry.first);
    return allocation == allocations.end() || Uses(context_.view(), allocation->second, name_);
  });
}

Facts Replica::CurrentFacts() const {
  const model::Mirror& record = saved_.record;
  Facts facts{.host = context_.name(), .saved = saved_, .device = *state_, .now = context_.now()};
  const model::Mirror* const stored = ValidRecord();
  facts.is_valid = stored != nullptr && *stored == record;
  const model::CopyState* const copy = FindCopyState(context_.view(), name_, record);
  facts.copy_is_current = copy != nullptr && copy->current;
  const model::MirrorReport* const peer = FindMirrorReport(
      context_.view(), name_, record.primary == facts.host ? record.copy : record.primary);
  if (peer != nullptr && peer->saved.record.epoch == record.epoch) facts.peer = peer;
  facts.is_in_use = record.handing_over && IsInUse();
  const Peering peering = CurrentPeering();
  facts.may_connect = context_.loop().Now() >= next_connect_ && !peering.peer_address.empty() &&
                      !peering.local_address.empty();
  // The addresses that an earlier agent has given to DRBD are unknown.
  facts.addresses_changed = !peering_ || peering_->local_address != peering.local_address ||
                            peering_->peer_address != peering.peer_address;
  facts.tunnel_changed = facts.is_valid && context_.host.cache().is_complete() &&
                         saved_.tunneled != context_.is_tunneled();
  facts.is_kept_mounted = kept_contents_.has_value();
  facts.may_get_flushes = may_get_flushes_;
  return facts;
}

void Replica::NoteResult(Step step, const absl::Status& result) {
  const std::string what(NameOf(step));
  if (result.ok()) {
    error_.reset();
    // The view shows a write of the store a moment later.
    retry_at_[step] = context_.loop().Now() + absl::Milliseconds(300);
    if (connects_ <= 1)
      context_.log.Info("changed a mirror", JsonObject().Text("mirror", name_).Text("step", what));
    return;
  }
  const bool is_costly = step == Step::kCreate || step == Step::kExtend || step == Step::kGrow ||
                         step == Step::kMountKept || absl::IsDataLoss(result);
  if (step != Step::kResume)
    retry_at_[step] = context_.loop().Now() + absl::Seconds(is_costly ? 10 : 1);
  const std::string error = absl::StrCat("can't ", what, ": ", result.message());
  // The cause may vary with each attempt.
  if (std::exchange(error_, error).value_or("").starts_with("can't " + what)) return;
  context_.log.Warn("can't change a mirror",
                    JsonObject().Text("mirror", name_).Text("error", error));
}

Future<Done> Replica::Save() {
  file_.MarkChanged();
  return file_.Flush();
}

Future<Done> Replica::Drive(Step step) {
  return context_.drive(CallOf(step, device_, saved_.record));
}

Future<Done> Replica::MakeRoomForImage() {
  const auto measure = [this] { return context_.sensors.SpaceAt(context_.data_directory); };
  KEELSON_AWAIT_VALUE(space, context_.workers.Run(measure));
  const DiskShortage shortage{context_.data_directory, saved_.record.bytes - state_->image_bytes +
                                                           kDiskReserve - space.free_bytes};
  if (shortage.bytes > 0)
    KEELSON_AWAIT_OK(context_.host.volumes().trash()->bins().MakeRoom(shortage));
  co_return Done();
}

Future<Done> Replica::Perform(Step step) {
  const bool is_primary = saved_.record.primary == context_.name() && !saved_.record.removed;
  KEELSON_CHECK(step != Step::kDestroy || !is_primary, "a primary never deletes its image");
  KEELSON_CHECK(step != Step::kFormat || !saved_.record.formatted,
                "an image that may have data is never formatted");
  KEELSON_CHECK(is_primary || (step != Step::kPromote && step != Step::kMount),
                "only the primary writes to a mirror");
  if (step == Step::kCreate || step == Step::kExtend) KEELSON_AWAIT(MakeRoomForImage());
  if (step == Step::kConnect) KEELSON_AWAIT_OK(Connect());
  if (step == Step::kMarkCurrent) KEELSON_AWAIT_OK(MarkCopyCurrent());
  if (step == Step::kEndVerify) KEELSON_AWAIT_OK(EndVerify());
  if (step == Step::kFence || step == Step::kPromote || step == Step::kResume)
    KEELSON_AWAIT_OK(Fence(context_.client.kv(), OwnClaim(), context_.now()));
  if (step == Step::kAbandon || step == Step::kUnmount) contents_.reset();
  const int64_t image_bytes = state_->image_bytes;
  KEELSON_AWAIT_OK(Drive(step));
  if (step == Step::kMountKept) KEELSON_AWAIT_OK(LoadKeptContents());
  const model::SavedMirror before = saved_;
  if (step == Step::kStartTerm) saved_.started_term = saved_.record.term;
  if (step == Step::kStartTerm || step == Step::kCreate) saved_.pairing = saved_.record.pairing;
  if (step == Step::kFormat || step == Step::kGrow) saved_.filesystem_bytes = image_bytes;
  if (step == Step::kStartVerify)
    saved_.verifying = model::Verification{context_.now(), saved_.record.verify_request};
  if (step == Step::kPromote || step == Step::kMarkCurrent) saved_.verifying.reset();
  if (saved_ != before) KEELSON_AWAIT_OK(Save());
  co_return Done();
}

Background Replica::PerformAside(Step step) {
  hanging_ = true;
  if (step == Step::kRefuseFlushes) may_get_flushes_ = false;
  KEELSON_AWAIT_RESULT(performed, Perform(step));
  if (step == Step::kRefuseFlushes && !performed.ok()) may_get_flushes_ = true;
  hanging_ = false;
  NoteResult(step, performed.status());
}

Future<Done> Replica::Connect() {
  const auto key =
      client::KeyRange::Key(model::KeyFor<model::MirrorSecret>({name_, context_.name()}));
  const client::GetOptions options;
  const client::CallOptions call{.timeout = absl::Seconds(2)};
  next_connect_ = context_.loop().Now() + absl::Seconds(connects_ < 3 ? 1 : 5);
  KEELSON_AWAIT_VALUE(read, context_.client.kv().GetAsync(key, options, call));
  const auto secret =
      model::DecodeText<model::MirrorSecret>(read.kvs.empty() ? "" : read.kvs[0].value);
  if (!secret.ok() || secret->epoch != saved_.record.epoch)
    co_return absl::AbortedError("the store has no secret for this epoch");
  Peering peering = peering_.emplace(CurrentPeering());
  const model::SavedMirror before = saved_;
  saved_.connected_epoch = secret->epoch;
  if (!peering.discard_own_data) saved_.primary_epoch = secret->epoch;
  saved_.tunneled = context_.is_tunneled();
  if (saved_ != before) KEELSON_AWAIT_OK(Save());
  peering.secret = secret->secret;
  ++connects_;
  const DriverCall connect = [device = device_, peering](Driver& driver) {
    return driver.Connect(device, peering);
  };
  KEELSON_AWAIT_RESULT(connected, context_.drive(connect));
  co_return connected;
}

Future<Done> Replica::MarkCopyCurrent() {
  const Claim claim = OwnClaim();
  KEELSON_AWAIT_VALUE(before, ReadSnapshot(context_.client.kv(), claim));
  KEELSON_AWAIT_OK(Observe());
  if (!IsReplicating(*state_) || before.record.epoch != saved_.connected_epoch) co_return Done();
  KEELSON_AWAIT_RESULT(marked, MarkCurrent(context_.client.kv(), claim, before, context_.now()));
  co_return marked;
}

// The resync after the next connect overwrites the blocks of the copy that differ.
Future<Done> Replica::EndVerify() {
  if (IsReplicating(*state_)) {
    const int64_t differing = state_->out_of_sync_bytes;
    if (differing > 0) {
      KEELSON_AWAIT_OK(Fence(context_.client.kv(), OwnClaim(), context_.now()));
      KEELSON_AWAIT_OK(Drive(Step::kDisconnect));
    }
    saved_.verified = model::Verification{context_.now(), saved_.verifying->request, differing};
  }
  saved_.verifying.reset();
  KEELSON_AWAIT_RESULT(done, Save());
  co_return done;
}

Background Replica::LoadContents() {
  const auto read = [disk = &context_.disk, path = device_.mount_point] {
    return ReadContents(*disk, path);
  };
  hanging_ = true;
  KEELSON_AWAIT_RESULT(loaded, context_.workers.Run(read));
  if (loaded.ok() && state_->mounted) contents_ = *loaded;
  if (!loaded.ok()) {
    NoteResult(Step::kMount, loaded.status());
    KEELSON_AWAIT(context_.loop().Sleep(absl::Seconds(2)));
  }
  hanging_ = false;
}

Future<Done> Replica::LoadKeptContents() {
  const auto read = [this] { return ReadContents(context_.disk, device_.kept_mount_point); };
  KEELSON_AWAIT_VALUE(loaded, context_.workers.Run(read));
  kept_contents_ = loaded;
  co_return Done();
}

// It runs beside the steps, which must not wait for the engine.
Background Replica::SearchOutsiders() {
  searching_ = true;
  move_obstacle_ = "the search for other users of the volumes has not ended";
  while (saved_.record.move_to && contents() != nullptr) {
    KEELSON_AWAIT_RESULT(checked, CheckNoOutsider(context_, device_, *contents_));
    // A host that cannot save the record would not release the device after the stop.
    KEELSON_AWAIT_RESULT(durable, file_.Flush());
    move_obstacle_.reset();
    if (!checked.ok()) move_obstacle_ = std::string(checked.status().message());
    if (!durable.ok()) move_obstacle_ = std::string(durable.status().message());
    KEELSON_AWAIT(context_.loop().Sleep(absl::Seconds(2)));
  }
  move_obstacle_.reset();
  searching_ = false;
}

const Contents* Replica::contents() const {
  const model::Mirror& record = saved_.record;
  const bool is_open = contents_ && record.primary == context_.name() && !record.handing_over &&
                       !record.removed && saved_.retired_term != record.term;
  return is_open ? &*contents_ : nullptr;
}

void Replica::RetireIfEmpty() {
  constexpr absl::Duration kKeptEmpty = absl::Seconds(30);
  if (contents() == nullptr || !contents_->empty() || changing_ > 0) return empty_since_.reset();
  const bool awaits_volumes =
      absl::c_any_of(context_.view().records().Of<model::Move>(), [this](const auto& move) {
        return !move.second.is_finished() && move.second.apps().contains(saved_.record.app);
      });
  if (!empty_since_ || awaits_volumes) empty_since_ = context_.loop().Now();
  if (context_.loop().Now() < *empty_since_ + kKeptEmpty) return;
  saved_.retired_term = saved_.record.term;
  file_.MarkChanged();
}

Future<Done> Replica::ChangeContents(std::function<absl::Status()> change) {
  if (contents() == nullptr) co_return absl::AbortedError("its mirror is no longer mounted");
  ++changing_;
  KEELSON_AWAIT_RESULT(changed, context_.workers.Run(change));
  --changing_;
  if (!changed.ok()) contents_.reset();
  co_return changed;
}

Future<Done> Replica::AddVolume(std::string volume, Content content) {
  const std::function<absl::Status()> add = [this, volume, content] {
    return AddContent(context_.disk, device_.mount_point, volume, content);
  };
  KEELSON_AWAIT_OK(ChangeContents(add));
  if (contents_) contents_->emplace(volume, content);
  co_return Done();
}

Future<Done> Replica::RemoveVolume(std::string volume) {
  if (contents() != nullptr) contents_->erase(volume);
  return ChangeContents([this, name = std::move(volume)] {
    return RemoveContent(context_.disk, device_.mount_point, name);
  });
}

Future<Done> Replica::SetAside(std::string volume) {
  if (contents() == nullptr || !contents_->contains(volume)) co_return Done();
  const Content content = contents_->extract(volume).mapped();
  const std::string former = absl::StrCat(volume, "-former-", context_.now());
  const std::function<absl::Status()> rename = [this, volume, former] {
    return RenameContent(context_.disk, device_.mount_point, volume, former);
  };
  KEELSON_AWAIT_OK(ChangeContents(rename));
  if (contents_) contents_->emplace(former, content);
  co_return Done();
}

std::optional<model::MirrorReport> Replica::Report() const {
  constexpr int kRefusedAfter = 5;
  if (!state_ && !error_) return std::nullopt;
  model::MirrorReport report = state_ ? ReportOf(*state_) : model::MirrorReport();
  report.saved = saved_;
  report.error = error_;
  report.move_obstacle = move_obstacle_;
  report.failed_after = failed_after_;
  if (!error_ && connects_ >= kRefusedAfter)
    report.error = "DRBD refuses the connection; `dmesg` has the reason";
  return report;
}

}  // namespace keelson::mirror
