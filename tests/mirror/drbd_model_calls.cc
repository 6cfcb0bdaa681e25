#include <algorithm>

#include "tests/mirror/drbd_model.h"

namespace keelson::testing {
namespace {

using mirror::Connection;
using mirror::DiskState;

absl::Status WrongState() { return absl::FailedPreconditionError("the device's state forbids it"); }

}  // namespace

absl::StatusOr<mirror::DeviceState> ModelHost::Observe(const Device& device) {
  const ModelDevice& own = devices_[device.name];
  mirror::DeviceState state = own.state;
  state.image_bytes = own.image.bytes;
  if (state.mounted) {
    state.used_bytes = used_bytes;
    state.free_bytes = own.image.filesystem_bytes - used_bytes;
  }
  return state;
}

absl::Status ModelHost::Create(const Device& device, int64_t bytes) {
  ModelDevice& own = devices_[device.name];
  if (own.image.bytes > 0) return WrongState();
  own.image = {.bytes = bytes};
  return absl::OkStatus();
}

absl::Status ModelHost::Destroy(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (own.state.up) return WrongState();
  own = {};
  return absl::OkStatus();
}

absl::Status ModelHost::Up(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (own.image.bytes == 0) return WrongState();
  if (std::exchange(own.state.up, true)) return absl::OkStatus();
  own.state.disk = std::min(
      own.image.disk, own.image.peer_outdated ? DiskState::kUpToDate : DiskState::kConsistent);
  if (own.image.peer_outdated) own.state.peer_disk = DiskState::kOutdated;
  return absl::OkStatus();
}

absl::Status ModelHost::Down(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (own.state.mounted) return WrongState();
  own = {.image = own.image};
  return absl::OkStatus();
}

absl::Status ModelHost::Connect(const Device& device, const mirror::Peering& peering) {
  ModelDevice& own = devices_[device.name];
  if (!own.state.up || own.state.connection != Connection::kStandAlone) return WrongState();
  own.peering = peering;
  own.state.connection = Connection::kConnecting;
  return absl::OkStatus();
}

absl::Status ModelHost::Disconnect(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (own.state.up) LoseConnection(device.name, Connection::kStandAlone);
  return absl::OkStatus();
}

absl::Status ModelHost::SkipFirstSync(const Device& device) {
  ModelDevice& own = devices_[device.name];
  ModelDevice* const peer = PeerOf(device.name);
  if (peer == nullptr || !own.image.generations.empty()) return WrongState();
  own.image.generations = peer->image.generations = {++model_.last_id_};
  for (ModelDevice* const end : {&own, peer})
    end->state.disk = end->state.peer_disk = end->image.disk = DiskState::kUpToDate;
  return absl::OkStatus();
}

absl::Status ModelHost::Promote(const Device& device, Force force) {
  ModelDevice& own = devices_[device.name];
  ModelDevice* const peer = PeerOf(device.name);
  if (own.state.disk < (force == Force::kYes ? DiskState::kInconsistent : DiskState::kConsistent))
    return WrongState();
  if (own.state.primary) return absl::OkStatus();
  if (own.state.connection >= Connection::kConnected) {
    if (peer == nullptr || peer->state.primary) return WrongState();
  } else {
    if (own.state.peer_disk == DiskState::kUnknown && !handler_of_promote(device.name) &&
        force == Force::kNo)
      return WrongState();
    own.state.peer_disk = DiskState::kOutdated;
    own.image.peer_outdated = true;
    ContinueAlone(device.name);
  }
  own.state.disk = own.image.disk = DiskState::kUpToDate;
  own.state.primary = true;
  return absl::OkStatus();
}

absl::Status ModelHost::Demote(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (own.state.mounted || own.is_held_open) return WrongState();
  own.state.primary = own.state.suspended = false;
  return absl::OkStatus();
}

absl::Status ModelHost::Resume(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (own.state.suspended) ContinueAlone(device.name);
  return absl::OkStatus();
}

absl::Status ModelHost::Abandon(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (!own.state.up) return WrongState();
  own.image.needs_resync = true;
  own.state = {.up = true, .primary = own.state.primary, .mounted = own.state.mounted};
  own.session = 0;
  own.ticks_left.reset();
  for (const auto& [number, done] : std::exchange(own.waiting, {})) done(false);
  return absl::OkStatus();
}

absl::Status ModelHost::Format(const Device& device) {
  ModelDevice& own = devices_[device.name];
  ModelDevice* const peer = PeerOf(device.name);
  if (!own.state.primary || own.state.suspended ||
      (peer == nullptr && own.state.connection >= Connection::kConnected))
    return WrongState();
  for (ModelDevice* const end : {&own, peer != nullptr ? peer : &own}) {
    end->image.data.clear();
    end->image.filesystem_bytes = own.image.bytes;
  }
  return absl::OkStatus();
}

absl::Status ModelHost::Mount(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (!own.state.primary || own.state.suspended || own.state.disk == DiskState::kFailed ||
      own.image.filesystem_bytes == 0)
    return WrongState();
  own.state.mounted = true;
  own.gets_flushes = false;
  return absl::OkStatus();
}

absl::Status ModelHost::Unmount(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (!own.waiting.empty() || own.has_open_files) return WrongState();
  own.state.mounted = own.state.damaged = false;
  return absl::OkStatus();
}

absl::Status ModelHost::CheckNoOpenFiles(const Device& device) {
  if (!devices_[device.name].has_open_files) return absl::OkStatus();
  return absl::FailedPreconditionError("the process 7 (sh) uses the volumes");
}

absl::Status ModelHost::MountKept(const Device& device) {
  const mirror::DeviceState& state = devices_[device.name].state;
  return state.primary || state.connection != Connection::kStandAlone ? WrongState()
                                                                      : absl::OkStatus();
}

absl::Status ModelHost::Extend(const Device& device, int64_t bytes) {
  ModelDevice& own = devices_[device.name];
  if (own.image.bytes == 0) return WrongState();
  own.image.bytes = std::max(own.image.bytes, bytes);
  return absl::OkStatus();
}

absl::Status ModelHost::Grow(const Device& device) {
  ModelDevice& own = devices_[device.name];
  ModelDevice* const peer = PeerOf(device.name);
  if (peer == nullptr || !own.state.mounted || peer->image.bytes < own.image.bytes)
    return WrongState();
  own.image.filesystem_bytes = peer->image.filesystem_bytes = own.image.bytes;
  return absl::OkStatus();
}

absl::Status ModelHost::StartVerify(const Device& device) {
  ModelDevice& own = devices_[device.name];
  if (own.state.connection != Connection::kConnected) return WrongState();
  own.state.connection = Connection::kVerifying;
  own.ticks_left = model_.resync_ticks;
  return absl::OkStatus();
}

}  // namespace keelson::testing
