#include "cluster/model/allocation.h"

#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/view.h"
#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

struct StoredSlot {
  AppId app = {};
  std::string service = {};
  int64_t slot = SlotId::kGlobal;
};

void Describe(Fields<StoredSlot>& field) {
  field("app", &StoredSlot::app, kRequired);
  field("service", &StoredSlot::service, kRequired);
  field("slot", &StoredSlot::slot);
}

StoredSlot StoreSlot(const Allocation& allocation) {
  return {allocation.app(), allocation.service(), allocation.slot.number};
}

void LoadSlot(StoredSlot stored, Allocation* allocation) {
  allocation->slot = {{std::move(stored.app), std::move(stored.service)}, stored.slot};
}

}  // namespace

std::string Adoption::ToString() const {
  if (kind == Kind::kAtDesiredState) return absl::StrCat(release, ".", attempt);
  return kind == Kind::kSettled ? "settled" : "nothing";
}

std::optional<Adoption> Adoption::Parse(std::string_view text) {
  if (text == "nothing") return Adoption{.kind = Kind::kWithoutDesiredState};
  if (text == "settled") return Adoption{.kind = Kind::kSettled};
  const size_t dot = text.find('.');
  Adoption adoption{.kind = Kind::kAtDesiredState};
  const bool good = dot != std::string_view::npos &&
                    absl::SimpleAtoi(ToAbsl(text.substr(0, dot)), &adoption.release) &&
                    absl::SimpleAtoi(ToAbsl(text.substr(dot + 1)), &adoption.attempt);
  return good ? std::optional(adoption) : std::nullopt;
}

void Describe(Fields<NewVolume>& field) {
  field("generation", &NewVolume::generation, kRequired);
  field("replaces", &NewVolume::replaces);
}

void Describe(Fields<Allocation>& field) {
  field.Inline(StoreSlot, LoadSlot);
  field("release", &Allocation::release, kAlways);
  field("hash", &Allocation::document_hash, kAlways);
  field("container_hash", &Allocation::container_hash);
  field("stopped", &Allocation::stopped);
  field("stop_timeout", &Allocation::stop_timeout);
  field("since", &Allocation::since, kAlways);
  field("restarted", &Allocation::restarted);
  field("reason", &Allocation::reason);
  field("adopted", &Allocation::adopted);
  field("spec", &Allocation::spec, kRequired);
  field("networks", &Allocation::networks, kAlways);
  field("volumes", &Allocation::volumes, kAlways);
  field("new_volumes", &Allocation::new_volumes);
  field("create_host_paths", &Allocation::create_host_paths);
  field("service_address", &Allocation::service_address);
  field("mirrored", &Allocation::mirrored);
  field("create_stopped", &Allocation::create_stopped);
}

std::string ToJson(const Allocation& allocation) { return EncodeText(allocation); }

absl::StatusOr<Allocation> ReadAllocation(std::string_view json, const TaskId& task) {
  auto allocation = DecodeText<Allocation>(json);
  if (!allocation.ok()) return allocation;
  allocation->id = task.allocation;
  allocation->host = task.host;
  return allocation;
}

}  // namespace keelson::model
