#include "cluster/mirror/steps.h"

#include <algorithm>

namespace keelson::mirror {
namespace {

bool HasOldConnection(const Facts& facts) {
  const Connection connection = facts.device.connection;
  if (connection == Connection::kStandAlone) return false;
  return facts.saved.connected_epoch != facts.saved.record.epoch ||
         (connection == Connection::kConnecting && facts.addresses_changed);
}

bool ShouldConnect(const Facts& facts) {
  return facts.device.connection == Connection::kStandAlone && facts.saved.record.copy &&
         facts.may_connect;
}

Step Discard(const DeviceState& device) {
  if (device.up) return Step::kDown;
  return device.image_bytes > 0 ? Step::kDestroy : Step::kNone;
}

Step AsNewPrimary(const Facts& facts) {
  const DeviceState& device = facts.device;
  if (!facts.saved.record.copy) return Step::kNone;
  if (device.image_bytes == 0) return Step::kCreate;
  if (facts.saved.started_term != facts.saved.record.term) return Step::kStartTerm;
  if (device.suspended) return Step::kResume;
  if (ShouldConnect(facts)) return Step::kConnect;
  if (device.disk == DiskState::kInconsistent)
    return device.connection == Connection::kConnected ? Step::kSkipFirstSync : Step::kNone;
  if (!device.primary) return Step::kPromote;
  return facts.saved.filesystem_bytes == 0 ? Step::kFormat : Step::kNone;
}

Step Maintain(const Facts& facts) {
  const model::SavedMirror& saved = facts.saved;
  const DeviceState& device = facts.device;
  if (facts.may_get_flushes) return Step::kRefuseFlushes;
  if (device.connection == Connection::kVerifying) return Step::kNone;
  if (saved.verifying) return Step::kEndVerify;
  if (device.image_bytes < saved.record.bytes) return Step::kExtend;
  if (!IsReplicating(device) || facts.peer == nullptr) return Step::kNone;
  if (saved.filesystem_bytes < saved.record.bytes && facts.peer->image_bytes >= saved.record.bytes)
    return Step::kGrow;
  const model::Verification last = saved.verified.value_or(model::Verification());
  const bool is_due = facts.now >= std::max(last.at, saved.record.pairing) + kVerifyInterval;
  const bool is_requested = saved.record.verify_request > std::max(last.request, saved.record.term);
  return is_due || is_requested ? Step::kStartVerify : Step::kNone;
}

// The promotion precedes the connection, because DRBD never overwrites a primary in a resync.
Step AsPrimary(const Facts& facts) {
  const model::Mirror& record = facts.saved.record;
  const DeviceState& device = facts.device;
  if (!device.up) return Step::kNone;
  // After a disk error the latest writes may have reached only the copy, which has to take over.
  if (device.disk <= DiskState::kInconsistent && IsReplicating(device) &&
      !HasOldConnection(facts) && !facts.copy_is_current)
    return Step::kMarkCurrent;
  if (device.disk == DiskState::kFailed) {
    if (facts.copy_is_current) return Step::kNone;
    return device.primary ? Step::kAbandon : Step::kDown;
  }
  if (device.disk == DiskState::kInconsistent && record.forced && !record.copy) {
    // A user has chosen this image despite a disk error. Its check needs a new mount.
    if (device.primary)
      return facts.saved.started_term != record.term ? Step::kAbandon : Step::kNone;
  } else if (device.disk < (record.forced ? DiskState::kOutdated : DiskState::kConsistent)) {
    return Step::kNone;
  }
  if (facts.saved.started_term != record.term || facts.saved.pairing != record.pairing)
    return Step::kStartTerm;
  if (device.suspended) return Step::kResume;
  if (HasOldConnection(facts)) return Step::kDisconnect;
  // DRBD does not call the handler if the copy's disk fails, or if the copy leaves in good order.
  if (device.primary && facts.copy_is_current && !IsReplicating(device)) return Step::kFence;
  if (record.handing_over) {
    if (facts.is_in_use || !device.primary) return Step::kNone;
    return device.mounted ? Step::kUnmount : Step::kDemote;
  }
  if (!device.primary) return Step::kPromote;
  // The copy follows once it has lost this connection.
  if (facts.tunnel_changed && device.connection != Connection::kStandAlone)
    return facts.copy_is_current ? Step::kFence : Step::kDisconnect;
  if (IsReplicating(device) && !facts.copy_is_current) return Step::kMarkCurrent;
  if (!device.mounted) return Step::kMount;
  return ShouldConnect(facts) ? Step::kConnect : Maintain(facts);
}

// The copy gives up data only for a primary that has mounted its own.
Step AsCopy(const Facts& facts) {
  const model::Mirror& record = facts.saved.record;
  const DeviceState& device = facts.device;
  if (HasOldConnection(facts)) return Step::kDisconnect;
  const bool is_replaceable =
      !record.formatted || (facts.peer != nullptr && facts.peer->mounted && !facts.copy_is_current);
  if (device.image_bytes == 0) return is_replaceable ? Step::kCreate : Step::kNone;
  if (facts.saved.pairing != record.pairing) return is_replaceable ? Discard(device) : Step::kNone;
  if (!device.up) return Step::kUp;
  if (device.disk == DiskState::kFailed) return is_replaceable ? Step::kDown : Step::kNone;
  // A failed write leaves the disk inconsistent, and only a new connection starts a resync.
  if (device.disk == DiskState::kInconsistent && device.connection == Connection::kConnected &&
      record.formatted && is_replaceable && facts.may_connect)
    return Step::kDisconnect;
  const bool is_expected =
      facts.peer != nullptr && facts.peer->saved.connected_epoch == record.epoch;
  if (is_expected && ShouldConnect(facts)) return Step::kConnect;
  return device.image_bytes < record.bytes ? Step::kExtend : Step::kNone;
}

}  // namespace

bool IsReplicating(const DeviceState& device) {
  return device.primary && device.peer_disk == DiskState::kUpToDate &&
         (device.connection == Connection::kConnected ||
          device.connection == Connection::kVerifying);
}

Step NextStep(const Facts& facts) {
  const model::Mirror& record = facts.saved.record;
  const DeviceState& device = facts.device;
  const bool is_primary = record.primary == facts.host && !record.removed;
  if (!is_primary && (device.primary || device.mounted)) return Step::kAbandon;
  if (record.removed) return Discard(device) != Step::kNone ? Discard(device) : Step::kForget;
  if (facts.is_valid && record.copy == facts.host) return AsCopy(facts);
  const bool is_member = record.hosts().contains(facts.host);
  if (is_member && device.image_bytes > 0 && !device.up) return Step::kUp;
  if (!facts.is_valid) return Step::kNone;
  if (is_primary) return record.formatted ? AsPrimary(facts) : AsNewPrimary(facts);
  if (HasOldConnection(facts)) return Step::kDisconnect;
  const bool is_readable =
      device.disk >= DiskState::kOutdated ||
      (device.disk == DiskState::kInconsistent && facts.saved.WasPrimaryLast());
  if (is_member && device.up && is_readable && !facts.is_kept_mounted) return Step::kMountKept;
  // A former copy keeps its image until its successor is complete.
  return !is_member && facts.copy_is_current ? Discard(device) : Step::kNone;
}

std::string_view NameOf(Step step) {
  static constexpr std::string_view kNames[] = {"read the state of the device",
                                                "create the image",
                                                "attach the image",
                                                "detach the image",
                                                "delete the image",
                                                "forget the mirror",
                                                "connect",
                                                "disconnect",
                                                "skip the first sync",
                                                "start the term",
                                                "become the primary",
                                                "resume writes",
                                                "mark the copy as stale",
                                                "mark the copy as current",
                                                "give up the device",
                                                "become the copy",
                                                "extend the image",
                                                "start the verification",
                                                "end the verification",
                                                "read the kept image",
                                                "format the image",
                                                "mount the image",
                                                "turn off flushes",
                                                "unmount the image",
                                                "grow the file system"};
  static_assert(std::size(kNames) == static_cast<size_t>(Step::kGrow) + 1);
  return kNames[static_cast<size_t>(step)];
}

}  // namespace keelson::mirror
