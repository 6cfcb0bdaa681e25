#include "cluster/model/app_records.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "cluster/model/codec.h"

namespace keelson::model {

std::string Replica::ToString() const { return absl::StrCat(service, "/", number); }

std::optional<Replica> Replica::Parse(std::string_view text) {
  const size_t slash = text.rfind('/');
  Replica replica{.service = std::string(text.substr(0, slash))};
  const bool good = slash != std::string_view::npos &&
                    absl::SimpleAtoi(ToAbsl(text.substr(slash + 1)), &replica.number);
  return good ? std::optional(replica) : std::nullopt;
}

bool DesiredState::IsStopped(const std::string& service) const {
  return stopped || std::find(stopped_services.begin(), stopped_services.end(), service) !=
                        stopped_services.end();
}

std::span<const std::string_view> NamesOf(RolloutStatus::Step) {
  static constexpr std::string_view kNames[] = {"rolling", "ready",  "failed", "undoing",
                                                "undone",  "paused", "stopped"};
  return kNames;
}

const char* StepName(RolloutStatus::Step step) {
  return NamesOf(step)[static_cast<size_t>(step)].data();
}

void Describe(Fields<MoveRequest>& field) {
  field("to", &MoveRequest::to, kRequired);
  field("revision", &MoveRequest::revision, kAlways);
}

void Describe(Fields<DesiredState>& field) {
  field("release", &DesiredState::release, kRequired);
  field("stopped", &DesiredState::stopped);
  field("stopped_services", &DesiredState::stopped_services);
  field("scale", &DesiredState::scale);
  field("new_volumes", &DesiredState::new_volumes);
  field("new_volumes_at", &DesiredState::new_volumes_at);
  field("paused", &DesiredState::paused);
  field("attempt", &DesiredState::attempt);
  field("renewed", &DesiredState::renewed);
  field("moves", &DesiredState::moves);
  field("stop_timeout", &DesiredState::stop_timeout);
  field("no_rollback_of", &DesiredState::no_rollback_of);
  field("copies", &DesiredState::copies);
  field("mirror_bytes", &DesiredState::mirror_bytes);
  field("created", &DesiredState::created);
}

void Describe(Fields<Release>& field) {
  field("number", &Release::number, kRequired);
  field("at", &Release::at, kAlways);
  field("by", &Release::by);
  field("commit", &Release::commit);
  field("application", &Release::application, kRequired);
}

void Describe(Fields<Job>& field) {
  field("spec", &Job::spec, kRequired);
  field("networks", &Job::networks, kAlways);
  field("volumes", &Job::volumes, kAlways);
  field("auto_remove", &Job::auto_remove);
}

void Describe(Fields<Waiting>& field) {
  field("service", &Waiting::service, kAlways);
  field("slot", &Waiting::slot);
  field("reason", &Waiting::reason, kAlways);
  field("unplaced", &Waiting::unplaced);
}

// A scheduler of release d3e5289 carries these fields along without updating them. They are
// therefore stored with the state that they belong to, and are ignored in any other.
struct RolloutNotes {
  int64_t good = 0;
  int64_t release = 0;
  int64_t attempt = 0;
  RolloutStatus::Step step = RolloutStatus::Step::kRolling;
  std::map<std::string, int64_t> fallback = {};
  std::map<std::string, int64_t> kept = {};
  std::set<std::string> one_offs = {};
  std::map<std::string, int64_t> renewed = {};
  std::map<std::string, std::string> failing = {};
  friend bool operator==(const RolloutNotes&, const RolloutNotes&) = default;
};

struct StoredRolloutNotes {
  RolloutNotes notes = {};
};

void Describe(Fields<RolloutNotes>& field) {
  field("good", &RolloutNotes::good);
  field("release", &RolloutNotes::release);
  field("attempt", &RolloutNotes::attempt);
  field("step", &RolloutNotes::step);
  field("fallback", &RolloutNotes::fallback);
  field("kept", &RolloutNotes::kept);
  field("one_offs", &RolloutNotes::one_offs);
  field("renewed", &RolloutNotes::renewed);
  field("failing", &RolloutNotes::failing);
}

void Describe(Fields<StoredRolloutNotes>& field) { field("notes", &StoredRolloutNotes::notes); }

namespace {

StoredRolloutNotes NotesOfStatus(const RolloutStatus& status) {
  RolloutNotes notes{.fallback = status.fallback,
                     .kept = status.kept,
                     .one_offs = status.one_offs,
                     .renewed = status.renewed,
                     .failing = status.failing};
  if (notes == RolloutNotes()) return {};
  notes.good = status.good.value_or(0);
  notes.release = status.release;
  notes.attempt = status.attempt;
  notes.step = status.step;
  return {std::move(notes)};
}

void TakeValidNotes(StoredRolloutNotes stored, RolloutStatus* status) {
  RolloutNotes& notes = stored.notes;
  if (notes.good != status->good.value_or(0)) return;
  status->fallback = std::move(notes.fallback);
  status->one_offs = std::move(notes.one_offs);
  status->renewed = std::move(notes.renewed);
  if (notes.release == status->release && notes.attempt == status->attempt &&
      notes.step == status->step) {
    status->kept = std::move(notes.kept);
    status->failing = std::move(notes.failing);
    return;
  }
  // A service that was still starting may have become ready, and so may have converted its data.
  std::erase_if(status->fallback, [&notes](const auto& one) { return one.second < notes.good; });
}

}  // namespace

void Describe(Fields<RolloutStatus>& field) {
  field("step", &RolloutStatus::step, kRequired);
  field("release", &RolloutStatus::release, kAlways);
  field("good", &RolloutStatus::good);
  field("never_ready", &RolloutStatus::never_ready);
  field("attempt", &RolloutStatus::attempt);
  field("message", &RolloutStatus::message);
  field("stuck", &RolloutStatus::stuck);
  field("since", &RolloutStatus::since, kAlways);
  field("waiting", &RolloutStatus::waiting);
  field("refused", &RolloutStatus::refused);
  field("new_volumes", &RolloutStatus::new_volumes);
  field("new_volumes_at", &RolloutStatus::new_volumes_at);
  field.Inline(NotesOfStatus, TakeValidNotes);
}

std::string ToJson(const DesiredState& desired) { return EncodeText(desired); }
std::string ToJson(const Release& release) { return EncodeText(release); }
std::string ToJson(const Job& job) { return EncodeText(job); }
std::string ToJson(const RolloutStatus& status) { return EncodeText(status); }

absl::StatusOr<DesiredState> ReadDesiredState(std::string_view json) {
  return DecodeText<DesiredState>(json, KeepOrigin::kIfUnknown);
}

absl::StatusOr<Release> ReadRelease(std::string_view json) { return DecodeText<Release>(json); }
absl::StatusOr<Job> ReadJob(std::string_view json) { return DecodeText<Job>(json); }

absl::StatusOr<RolloutStatus> ReadRolloutStatus(std::string_view json) {
  return DecodeText<RolloutStatus>(json, KeepOrigin::kIfUnknown);
}

}  // namespace keelson::model
