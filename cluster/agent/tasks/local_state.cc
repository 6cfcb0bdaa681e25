#include "cluster/agent/tasks/local_state.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/codec.h"

namespace keelson::agent {
namespace {

struct StoredEpoch {
  std::string cluster = {};  // hexadecimal, because a JSON number cannot hold 64 bits everywhere
  int64_t revision = 0;
  friend bool operator==(const StoredEpoch&, const StoredEpoch&) = default;
};

struct EpochField {
  StoredEpoch store = {};
};

void Describe(model::Fields<StoredEpoch>& field) {
  field("cluster", &StoredEpoch::cluster, model::kAlways);
  field("revision", &StoredEpoch::revision, model::kAlways);
}

void Describe(model::Fields<EpochField>& field) {
  field("store", &EpochField::store, model::kAlways);
}

EpochField EncodeEpoch(const LocalState& state) {
  return {{absl::StrCat(absl::Hex(state.epoch.cluster)), state.epoch.revision}};
}

void DecodeEpoch(EpochField stored, LocalState* state) {
  const StoredEpoch epoch = std::move(stored.store);
  if (!absl::SimpleHexAtoi(epoch.cluster, &state->epoch.cluster)) state->epoch.cluster = 0;
  state->epoch.revision = epoch.revision;
}

}  // namespace

void Describe(model::Fields<ExitHistory>& field) {
  field("count", &ExitHistory::exits);
  field("attempts", &ExitHistory::attempts);
  field("last_start", &ExitHistory::last_start);
  field("out_of_attempts", &ExitHistory::out_of_attempts);
  field("unhealthy", &ExitHistory::unhealthy);
}

void Describe(model::Fields<LocalState>& field) {
  field("subnet", &LocalState::subnet, model::kAlways);
  field("allocations", &LocalState::allocations, model::kAlways);
  field("boot", &LocalState::boot, model::kAlways);
  field("running", &LocalState::running, model::kAlways);
  field("ready", &LocalState::ready, model::kAlways);
  field("revoked", &LocalState::revoked, model::kAlways);
  field.Inline(EncodeEpoch, DecodeEpoch);
  field("forgotten", &LocalState::orphaned, model::kAlways);
  field("finished", &LocalState::finished);
  field("exits", &LocalState::exits);
}

std::string ToJson(const LocalState& state) { return model::EncodeText(state); }

absl::StatusOr<LocalState> ReadLocalState(std::string_view json) {
  auto state = model::DecodeText<LocalState>(json);
  if (!state.ok()) return state;
  for (auto& [id, allocation] : state->allocations) allocation.id = id;
  std::erase_if(state->orphaned, [&state](const model::AllocationId& id) {
    return !state->allocations.contains(id);
  });
  return state;
}

}  // namespace keelson::agent
