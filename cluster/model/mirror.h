// A mirror is an image with the volumes of one application that DRBD keeps equal on two hosts.
// cluster/mirror/README.md describes the protocol.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

inline constexpr int64_t kDefaultMirrorBytes = int64_t{4} << 30;
// Holds the number of copies for applications that do not name one. `kvctl up` reads it.
inline constexpr char kDefaultCopiesKey[] = "/keelson/places/_/defaults/copies";

// Written by the scheduler leader and by admins. Both compare the former value.
struct Mirror {
  static constexpr char kKeys[] = "/keelson/places/_/mirrors/";
  static constexpr int64_t kNumbers = 1000;
  static constexpr int64_t kFirstPort = 23000;

  AppId app = {};
  int64_t number = 0;  // Selects the device and the port.
  int64_t bytes = 0;
  // The cluster id of the store in which the record is valid. After a restore no host follows the
  // record until the leader has compared it with what the hosts remember.
  std::optional<std::string> store = {};
  // Grows with each change. It is at least the time of the change, as Volume::generation is.
  int64_t version = 0;
  // The versions at which the primary last changed, at which the copy began with a new image, and
  // at which either of those or the store changed.
  int64_t term = 0;
  int64_t pairing = 0;
  int64_t epoch = 0;
  std::string primary = {};
  std::optional<std::string> copy = {};
  // The copy is the former primary, and is current until the new one starts.
  bool reversible = false;
  bool forced = false;  // A user chose this term's primary, although it may be stale.
  // The hosts whose images may have writes that the primary lacks. Only a user discards them.
  std::set<std::string> kept = {};
  bool formatted = false;
  bool removed = false;
  std::optional<std::string> move_to = {};
  std::optional<Millis> handing_over = {};  // Since when the primary is to release the device.
  std::optional<std::string> move_error = {};
  std::optional<std::string> problem = {};  // Why it has no copy, or is not valid in this store.
  int64_t verify_request = 0;               // The version at which a user last asked for one.
  Origin origin = {};

  int64_t port() const { return kFirstPort + number; }
  std::set<std::string> hosts() const;
  // The host that the records of its volumes name.
  const std::string& host_of_volumes() const { return handing_over && copy ? *copy : primary; }
  // Returns this record with the next version.
  Mirror Next(Millis now) const;
  friend bool operator==(const Mirror&, const Mirror&) = default;
};
void Describe(Fields<Mirror>& field);
std::string ToJson(const Mirror& mirror);

// Whether the copy has every acknowledged write. Only the primary writes it, below its own name.
struct CopyState {
  static constexpr char kKeys[] = "/keelson/hosts/*/copies/";

  int64_t epoch = 0;
  int64_t term = 0;
  bool current = false;
  Millis since = 0;
  Origin origin = {};
  friend bool operator==(const CopyState&, const CopyState&) = default;
};
void Describe(Fields<CopyState>& field);
std::string ToJson(const CopyState& state);

// With it the two hosts of an epoch authenticate each other. Only that host and managers read it.
struct MirrorSecret {
  static constexpr char kKeys[] = "/keelson/allocations/*/_/mirrors/";

  int64_t epoch = 0;
  std::string secret = {};
};
void Describe(Fields<MirrorSecret>& field);

struct Verification {
  Millis at = 0;
  int64_t request = 0;  // Mirror::verify_request at its start.
  int64_t differing_bytes = 0;
  friend bool operator==(const Verification&, const Verification&) = default;
};
void Describe(Fields<Verification>& field);

// What a host keeps of a mirror on its disk. It also publishes it, for a store that was restored.
struct SavedMirror {
  Mirror record = {};            // The newest valid one that the host has seen.
  int64_t started_term = 0;      // The last term in which it may have written as the primary.
  int64_t pairing = 0;           // The pairing to which its image belongs.
  int64_t connected_epoch = 0;   // The epoch whose secret DRBD has.
  int64_t retired_term = 0;      // In this term the image is empty, and gets no further volume.
  int64_t filesystem_bytes = 0;  // The size to which this host has formatted or grown it.
  std::optional<Verification> verifying = {};
  std::optional<Verification> verified = {};
  bool tunneled = false;      // DRBD has the addresses inside the tunnel.
  int64_t primary_epoch = 0;  // The last epoch in which it has connected as the primary.

  // Whether no resync can have overwritten a part of the image since this host was the primary.
  bool WasPrimaryLast() const {
    const int64_t last = std::max(started_term, primary_epoch);
    return started_term > 0 && connected_epoch <= last && pairing <= last;
  }
  friend bool operator==(const SavedMirror&, const SavedMirror&) = default;
};
void Describe(Fields<SavedMirror>& field);

struct MirrorReport {
  enum class Image {
    kUnknown,  // It is not attached.
    kMissing,
    kBroken,    // Its disk has failed, or a resync is unfinished.
    kOutdated,  // It is whole, but DRBD knows that it lacks writes.
    kWhole,
  };
  SavedMirror saved = {};
  Image image = Image::kUnknown;
  int64_t image_bytes = 0;
  bool primary = false;
  bool mounted = false;
  bool sees_primary = false;
  std::optional<int64_t> synced_percent = {};  // During a resync.
  std::optional<int64_t> used_percent = {};    // While it is mounted.
  bool few_inodes = false;  // `used_percent` counts inodes, which run out before the bytes.
  bool damaged = false;     // The mounted file system has errors.
  std::set<std::string> volumes = {};  // Those that containers of this host can mount from it.
  std::optional<std::string> error = {};
  // Why the primary could not release the device, while `saved.record` asks for a move.
  std::optional<std::string> move_obstacle = {};
  // The CopyState::since of a mark as current, after which the copy has seen its disk fail.
  std::optional<Millis> failed_after = {};
  friend bool operator==(const MirrorReport&, const MirrorReport&) = default;
};
void Describe(Fields<MirrorReport>& field);

// Written by the agent of each host.
struct MirrorHost {
  static constexpr char kKeys[] = "/keelson/hosts/*/mirrors";

  std::optional<std::string> store = {};    // The cluster id of the store that the host follows.
  std::optional<std::string> problem = {};  // Why the host cannot mirror.
  int64_t free_bytes = 0;
  std::set<AppId> wanted = {};  // The applications whose containers wait for a new mirror here.
  std::map<std::string, MirrorReport> mirrors = {};
  friend bool operator==(const MirrorHost&, const MirrorHost&) = default;
};
void Describe(Fields<MirrorHost>& field);
std::string ToJson(const MirrorHost& host);

// Each returns null if there is none.
const Mirror* FindMirror(const ClusterView& view, const std::string& name);
const MirrorHost* FindMirrorHost(const ClusterView& view, const std::string& host);
const MirrorReport* FindMirrorReport(const ClusterView& view, const std::string& name,
                                     const std::optional<std::string>& host);
// Ignores the state of an earlier epoch.
const CopyState* FindCopyState(const ClusterView& view, const std::string& name,
                               const Mirror& mirror);

// Whether the copy has every acknowledged write, according to the primary.
bool IsCopyCurrent(const ClusterView& view, const std::string& name, const Mirror& mirror);

// Returns why the host cannot mirror, if it cannot.
std::optional<std::string> MirroringProblemOf(const ClusterView& view, const std::string& host);

// The records of the volumes in the mirror, by name.
std::map<std::string, Volume> VolumesOfMirror(const ClusterView& view, const std::string& name);

// Whether the volume goes into a mirror if its application has two copies.
bool CanBeMirrored(const DataMount& mount, const VolumeSpecs& volumes);

}  // namespace keelson::model
