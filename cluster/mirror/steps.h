// What a host does next for one mirror: a pure function of the record and the device.
#pragma once

#include <string>
#include <string_view>

#include "cluster/mirror/driver.h"
#include "cluster/model/mirror.h"

namespace keelson::mirror {

inline constexpr model::Millis kVerifyInterval = model::Millis{7} * 24 * 3600 * 1000;

enum class Step {
  kNone,
  kCreate,
  kUp,
  kDown,
  kDestroy,
  kForget,
  kConnect,
  kDisconnect,
  kSkipFirstSync,
  kStartTerm,  // Saves that this host may write from now on.
  kPromote,    // After a fence.
  kResume,     // After a fence.
  kFence,
  kMarkCurrent,
  kAbandon,
  kDemote,
  kExtend,
  kStartVerify,
  kEndVerify,
  kMountKept,
  // These use the file system, and hang while writes are suspended.
  kFormat,
  kMount,
  kRefuseFlushes,
  kUnmount,
  kGrow,
};
// As in "can't ...".
std::string_view NameOf(Step step);
inline bool MayHang(Step step) { return step >= Step::kFormat; }

struct Facts {
  std::string host = {};
  model::SavedMirror saved = {};
  DeviceState device = {};
  // Whether the store has `saved.record`, as far as the host knows. The next three need that.
  bool is_valid = false;
  bool copy_is_current = false;
  // The report of the primary, or on the primary that of the copy. Null unless it is of this epoch.
  const model::MirrorReport* peer = nullptr;
  bool is_in_use = false;          // A container still runs on its volumes.
  bool may_connect = true;         // The last attempt is long enough ago.
  bool addresses_changed = false;  // Since that attempt.
  // The cluster has switched the tunnel on or off since that attempt.
  bool tunnel_changed = false;
  bool is_kept_mounted = false;
  bool may_get_flushes = false;  // A connection may have turned them on again.
  model::Millis now = 0;
};

Step NextStep(const Facts& facts);

// Whether each write of this primary reaches the copy, and the copy has all earlier ones.
bool IsReplicating(const DeviceState& device);

}  // namespace keelson::mirror
