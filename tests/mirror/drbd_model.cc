// What DRBD does by itself. drbd_model_calls.cc has the calls of the driver.
#include "tests/mirror/drbd_model.h"

#include <algorithm>

namespace keelson::testing {
namespace {

using mirror::Connection;
using mirror::DiskState;

bool Descends(const ModelDevice& later, const ModelDevice& earlier) {
  const std::vector<int64_t>& from = earlier.image.generations;
  const std::vector<int64_t>& to = later.image.generations;
  return from.size() < to.size() && std::equal(from.begin(), from.end(), to.begin());
}

// How strongly `one` claims to be the source of a resync.
int ClaimOf(const ModelDevice& one, const ModelDevice& other) {
  if (one.state.disk == DiskState::kInconsistent) return 0;
  if (other.state.disk == DiskState::kInconsistent || Descends(one, other)) return 3;
  if (one.image.generations == other.image.generations)
    return one.image.needs_resync ? 1 + static_cast<int>(one.state.primary) : 0;
  return !Descends(other, one) && other.peering->discard_own_data ? 3 : 0;
}

void SetEqual(ModelDevice& device) {
  device.state.disk = device.state.peer_disk = device.image.disk = DiskState::kUpToDate;
  device.image.peer_outdated = device.image.needs_resync = false;
  device.state.out_of_sync_bytes = 0;
  device.state.connection = Connection::kConnected;
}

}  // namespace

ModelHost* DrbdModel::Reach(const std::optional<mirror::Peering>& peering) {
  if (!peering || cuts_.contains(peering->local_address) || cuts_.contains(peering->peer_address))
    return nullptr;
  return &HostAt(peering->peer_address);
}

void DrbdModel::Tick() {
  for (auto& [address, host] : hosts_) {
    for (const auto& entry : host.devices_) host.Tick(entry.first);
  }
}

ModelDevice* ModelHost::PeerOf(const std::string& resource) {
  const ModelDevice& own = devices_[resource];
  ModelHost* const other = model_.Reach(own.peering);
  if (other == nullptr || own.state.connection < Connection::kConnected) return nullptr;
  ModelDevice& peer = other->devices_[resource];
  return peer.session == own.session && peer.state.connection >= Connection::kConnected ? &peer
                                                                                        : nullptr;
}

void ModelHost::Tick(const std::string& resource) {
  ModelDevice& own = devices_[resource];
  if (own.state.connection == Connection::kConnecting) {
    if (ModelHost* const other = model_.Reach(own.peering)) Handshake(resource, *other);
  }
  if (own.state.connection < Connection::kConnected) return;
  ModelDevice* const peer = PeerOf(resource);
  if (peer == nullptr) {
    if (++own.silent_ticks > model_.timeout_ticks)
      LoseConnection(resource, Connection::kConnecting);
    return;
  }
  own.silent_ticks = 0;
  own.state.peer_is_primary = peer->state.primary;
  CompleteWrites(resource);
  if (!own.ticks_left) return;
  if (own.state.connection == Connection::kSyncing)
    peer->state.disk = peer->image.disk = own.state.peer_disk = DiskState::kInconsistent;
  if (--*own.ticks_left > 0) return;
  own.ticks_left.reset();
  if (own.state.connection == Connection::kVerifying) {
    own.image.needs_resync = own.image.data != peer->image.data;
    own.state.out_of_sync_bytes = own.image.needs_resync ? 4096 : 0;
    own.state.connection = Connection::kConnected;
    return;
  }
  const int64_t bytes = peer->image.bytes;
  peer->image = own.image;
  peer->image.bytes = bytes;
  SetEqual(own);
  SetEqual(*peer);
}

void ModelHost::Handshake(const std::string& resource, ModelHost& other) {
  ModelDevice& own = devices_[resource];
  ModelDevice& peer = other.devices_[resource];
  if (peer.state.connection != Connection::kConnecting || model_.Reach(peer.peering) != this)
    return;
  const int claim = ClaimOf(own, peer);
  if (claim < ClaimOf(peer, own)) return;  // The peer's turn handles it.
  const bool is_new = own.state.disk == DiskState::kInconsistent;
  const bool is_split = claim == 0 && !is_new && own.image.generations != peer.image.generations;
  if (own.peering->secret != peer.peering->secret || is_split ||
      (peer.state.primary && (own.state.primary || claim > 0))) {
    own.state.connection = peer.state.connection = Connection::kStandAlone;
    return;
  }
  own.session = peer.session = ++model_.last_id_;
  for (ModelDevice* const end : {&own, &peer}) {
    end->state.connection = claim > 0 ? Connection::kSyncing : Connection::kConnected;
    end->state.peer_disk = is_new ? DiskState::kInconsistent : DiskState::kConsistent;
    end->state.suspended = false;
    end->silent_ticks = 0;
    end->peering->discard_own_data = false;
    if (claim == 0 && !is_new) SetEqual(*end);
  }
  if (claim > 0) BeginResync(resource);
}

void ModelHost::BeginResync(const std::string& resource) {
  ModelDevice& target = *PeerOf(resource);
  target.state.disk = target.image.disk = std::min(target.state.disk, DiskState::kOutdated);
  devices_[resource].state.out_of_sync_bytes = target.image.bytes / 2;
  handler(resource, [this, resource, session = target.session](bool agreed) {
    ModelDevice& own = devices_[resource];
    if (own.session != session || own.state.connection != Connection::kSyncing) return;
    if (!agreed) return LoseConnection(resource, Connection::kStandAlone);
    // The resync begins at the next tick that reaches the peer, because TCP outlasts a brief cut.
    own.ticks_left = model_.resync_ticks;
  });
}

void ModelHost::LoseConnection(const std::string& resource, Connection next) {
  ModelDevice& own = devices_[resource];
  if (std::exchange(own.state.connection, next) < Connection::kConnected) return;
  own.ticks_left.reset();
  own.state.peer_is_primary = false;
  const bool was_behind = own.state.peer_disk == DiskState::kInconsistent;
  if (!was_behind) own.state.peer_disk = DiskState::kUnknown;
  if (!own.state.primary) return;
  if (was_behind) return ContinueAlone(resource);
  own.state.suspended = true;
  handler(resource, [this, resource, session = own.session](bool agreed) {
    ModelDevice& device = devices_[resource];
    if (!agreed || device.session != session) return;
    device.state.peer_disk = DiskState::kOutdated;
    device.image.peer_outdated = true;
    if (device.state.suspended) ContinueAlone(resource);
  });
}

void ModelHost::ContinueAlone(const std::string& resource) {
  ModelDevice& own = devices_[resource];
  own.image.generations.push_back(++model_.last_id_);
  own.state.suspended = false;
  CompleteWrites(resource);
}

void ModelHost::CompleteWrites(const std::string& resource) {
  ModelDevice& own = devices_[resource];
  ModelDevice* const peer = PeerOf(resource);
  if (own.state.suspended || (peer == nullptr && own.state.connection >= Connection::kConnected))
    return;
  for (const auto& [number, done] : std::exchange(own.waiting, {})) {
    if (peer != nullptr) peer->image.data.push_back(number);
    done(true);
  }
}

void ModelHost::Write(const std::string& resource, int64_t number, const ModelDevice::Done& done) {
  ModelDevice& own = devices_[resource];
  if (!own.state.mounted || own.state.disk == DiskState::kFailed) return done(false);
  own.image.data.push_back(number);
  own.waiting.emplace_back(number, done);
  CompleteWrites(resource);
}

void ModelHost::LosePower() {
  for (auto& [resource, device] : devices_) {
    device.image.needs_resync |= device.state.primary;
    for (const auto& [number, done] : device.waiting) done(false);
    device = {.image = device.image};
  }
}

}  // namespace keelson::testing
