#include "cluster/model/task_status.h"

#include <utility>

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(Phase) {
  static constexpr std::string_view kNames[] = {"preparing", "starting", "running", "stopping",
                                                "stopped",   "complete", "failed"};
  return kNames;
}

namespace {

// An absent slot is stored as an empty string.
struct StoredSeat {
  std::optional<SlotId> slot = {};

  std::string ToString() const { return slot ? slot->ToString() : ""; }
  static std::optional<StoredSeat> Parse(std::string_view text) {
    if (text.empty()) return StoredSeat();
    auto slot = SlotId::Parse(text);
    return slot ? std::optional(StoredSeat{std::move(slot)}) : std::nullopt;
  }
  friend bool operator==(const StoredSeat&, const StoredSeat&) = default;
};

struct StoredHead {
  StoredSeat seat = {};
  Phase phase = Phase::kPreparing;
  bool running = false;
  bool ready = false;
  bool failing = false;
  bool refused = false;
};

void Describe(Fields<StoredHead>& field) {
  field("seat", &StoredHead::seat, kAlways);
  field("phase", &StoredHead::phase, kRequired);
  field("running", &StoredHead::running);
  field("ready", &StoredHead::ready);
  field("failing", &StoredHead::failing);
  field("refused", &StoredHead::refused);
}

StoredHead StoreHead(const TaskStatus& status) {
  return {{status.slot},  status.phase,     status.running,
          status.ready(), status.failing(), status.refused()};
}

void LoadHead(StoredHead stored, TaskStatus* status) {
  status->slot = std::move(stored.seat.slot);
  status->phase = stored.phase;
  status->running = stored.running;
  if (stored.ready) status->health = Health::kReady;
  if (stored.failing) status->health = Health::kFailing;
  if (stored.refused) {
    status->health = stored.failing ? Health::kRefusedRepeatedly : Health::kRefused;
  }
}

}  // namespace

const char* PhaseName(Phase phase) { return NamesOf(phase)[static_cast<size_t>(phase)].data(); }

void Describe(Fields<TaskStatus>& field) {
  field.Inline(StoreHead, LoadHead);
  field("address", &TaskStatus::address);
  field("container", &TaskStatus::container);
  field("image", &TaskStatus::image);
  field("message", &TaskStatus::message);
  field("exit_code", &TaskStatus::exit_code);
  field("restarts", &TaskStatus::restarts);
  field("memory", &TaskStatus::memory);
  field("since", &TaskStatus::since, kAlways);
  field("cpus", &TaskStatus::cpus);
  field("doors", &TaskStatus::host_ports);
  field("outdated_resolver", &TaskStatus::outdated_resolver);
  field("warning", &TaskStatus::warning);
  field("forgotten", &TaskStatus::orphan);
  field("pre_stop_output", &TaskStatus::pre_stop_output);
  field("pre_stop_failure", &TaskStatus::pre_stop_failure);
}

std::string ToJson(const TaskStatus& status) { return EncodeText(status); }

absl::StatusOr<TaskStatus> ReadTaskStatus(std::string_view json, const TaskId& task) {
  auto status = DecodeText<TaskStatus>(json, KeepOrigin::kIfUnknown);
  if (status.ok() && status->orphan) {
    status->orphan->id = task.allocation;
    status->orphan->host = task.host;
  }
  return status;
}

}  // namespace keelson::model
