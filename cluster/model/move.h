// A move replaces the valid copies of some volumes by new ones, which are filled first.
// cluster/agent/MOVES.md describes the protocol.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// The name in HostInfo::features. The condition fails if the host lacks rsync.
inline constexpr char kMovesFeature[] = "moves";

struct MovedVolume {
  Volume next = {};      // The record after the switch.
  int64_t replaces = 0;  // The generation at the request; 0 if the volume had no record.
  bool named = false;    // The user named it. Only then is a path of the host copied.
  Origin origin = {};

  // The record of a removed volume may be deleted at any time.
  bool MayReplace(const Volume& newest) const {
    return newest.generation <= replaces || (newest.removed && next.IsNewerThan(newest));
  }
  bool IsNext(const std::optional<Volume>& volume) const {
    return volume && volume->generation == next.generation && volume->host == next.host &&
           volume->copied == next.copied;
  }
  friend bool operator==(const MovedVolume&, const MovedVolume&) = default;
};
void Describe(Fields<MovedVolume>& field);

// An image that the target fetches before the services stop. The fields are those of ServiceSpec.
struct MovedImage {
  std::string image = {};
  std::string platform = {};
  friend auto operator<=>(const MovedImage&, const MovedImage&) = default;
};
void Describe(Fields<MovedImage>& field);

// An admin creates the record, and may set `cancelled`. The scheduler writes the status. Both
// compare the record's revision.
struct Move {
  static constexpr char kKeys[] = "/keelson/places/_/moves/";
  // One transaction switches all records.
  static constexpr size_t kMaxVolumes = 100;

  enum class Kind {
    kCopy,     // The files come from `from`.
    kRestore,  // They come from a backup, so `from` may be lost.
    kConvert,  // They go into or out of a mirrored image.
  };
  enum class Phase {
    kCopying,   // The services run.
    kStopping,  // They stop, and the last changes follow.
    kSwitched,  // The records name the new copies. The target has yet to put them into use.
    kStarting,
    kDone,
    kUndone,  // The records are unchanged.
  };

  Kind kind = Kind::kCopy;
  std::optional<std::string> from = {};  // Absent if no host has the volumes.
  std::string to = {};                   // It may equal `from`, except for a copy.
  std::map<std::string, MovedVolume> volumes = {};
  std::set<SlotId> slots = {};  // Their containers stop, and start again on `to`.
  std::set<MovedImage> images = {};
  std::optional<int64_t> bandwidth = {};  // Bytes a second.
  // For the receiver of a restore or a conversion. Every host and user can read them.
  std::map<std::string, std::string> parameters = {};
  bool keep_old = false;  // The scheduler also sets it if no service has become ready.
  bool cancelled = false;
  Millis requested = 0;

  Phase phase = Phase::kCopying;
  Millis since = 0;  // The start of this phase.
  // Reports of another round do not allow the switch. See schedule/moves.h.
  int64_t round = 0;
  std::optional<Millis> stopped = {};     // When the services were told to stop.
  std::optional<std::string> error = {};  // Why it was undone, or why a service is not ready.
  Origin origin = {};

  bool is_finished() const { return phase == Phase::kDone || phase == Phase::kUndone; }
  bool has_switched() const { return phase >= Phase::kSwitched && phase != Phase::kUndone; }
  bool holds_slots() const { return phase == Phase::kStopping || phase == Phase::kSwitched; }
  std::set<AppId> apps() const;
  friend bool operator==(const Move&, const Move&) = default;
};
void Describe(Fields<Move>& field);
std::string ToJson(const Move& move);
std::string_view NameOf(Move::Kind kind);
std::string_view NameOf(Move::Phase phase);

// What one host has done for a move. The host deletes the report when it has cleaned up.
struct MoveReport {
  static constexpr char kKeys[] = "/keelson/hosts/*/moves/";

  // Of the source: the round in which it has confirmed that nothing writes to the volumes.
  std::optional<int64_t> sealed = {};
  // Of the target.
  bool prepared = false;
  std::optional<int64_t> complete = {};  // The round in which the new copies became durable.
  bool committed = false;
  int64_t bytes = 0;  // Transferred so far.
  int64_t total = 0;  // The size of the data.
  // The host has given up. Before the switch, the move is undone.
  std::optional<std::string> error = {};
  Origin origin = {};
  friend bool operator==(const MoveReport&, const MoveReport&) = default;
};
void Describe(Fields<MoveReport>& field);
std::string ToJson(const MoveReport& report);

// Returns the id of a move of the volume that is unfinished, or that a live host still cleans up.
std::optional<std::string> FindMoveOf(const ClusterView& view, const std::string& volume);

// Whether the copy on `host` is that of a move that has not switched.
bool IsIncoming(const ClusterView& view, const std::string& volume, const std::string& host);

// The newest of the volume's record and the hosts' reports. It reads every host.
std::optional<Volume> NewestVolume(const ClusterView& view, const std::string& name);

// Also true if only the record of a volume, or a host, knows of the switch.
bool HasSwitched(const ClusterView& view, const Move& move);

// Whether the source has to confirm that nothing writes to the old copies.
bool NeedsSource(const ClusterView& view, const Move& move);

// Whether the container has exited for good, or cannot be created.
bool HasEnded(const TaskStatus& status);

// Returns a job of `kvctl run` that uses the volumes. A move waits for its end.
std::optional<ServiceId> FindJobOn(const ClusterView& view, const Move& move);

// Whether the container has to stop for the move.
bool IsMovedBy(const Move& move, const Allocation& allocation);

}  // namespace keelson::model
