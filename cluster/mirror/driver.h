// The seam between the mirrors of a host and its kernel: DRBD, the image files and the file system
// inside. cluster/drivers/drbd has the real driver, and tests/hosts a model of it.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"

namespace keelson::mirror {

// One mirror, as the driver of one host knows it.
struct Device {
  std::string name = {};  // Of the DRBD resource: at most 60 letters, digits, '-' and '_'.
  int64_t minor = 0;
  std::string directory = {};    // For the image and DRBD's metadata. It belongs to the driver.
  std::string mount_point = {};  // Not below `directory`.
  std::string kept_mount_point = {};
};

struct Peering {
  std::string local_address = {};
  std::string peer_address = {};
  int64_t port = 0;  // On both hosts.
  std::string secret = {};
  bool discard_own_data = false;  // This side loses a split brain.
};

enum class DiskState {
  kUnknown,       // Only of a peer.
  kFailed,        // Diskless or failed.
  kInconsistent,  // New, or the target of an unfinished resync.
  kOutdated,
  kConsistent,
  kUpToDate,
};

enum class Connection {
  kStandAlone,  // Never connected, disconnected, or refused by the handshake.
  kConnecting,  // Every state in which DRBD tries again by itself.
  kConnected,
  kSyncing,  // Source or target, including the exchange of bitmaps.
  kVerifying,
};

struct DeviceState {
  int64_t image_bytes = 0;  // As given to Create or Extend. 0 if there is no complete image.
  bool up = false;          // DRBD has the resource. The fields below need that.
  bool primary = false;
  bool peer_is_primary = false;
  bool suspended = false;  // Writes wait for the fence handler.
  bool mounted = false;    // At `mount_point`.
  DiskState disk = DiskState::kFailed;
  DiskState peer_disk = DiskState::kUnknown;
  Connection connection = Connection::kStandAlone;
  int64_t out_of_sync_bytes = 0;
  // Of the file system, while it is mounted.
  int64_t used_bytes = 0;
  int64_t free_bytes = 0;
  int64_t used_inodes_percent = 0;
  bool damaged = false;  // The kernel has found an error in it, and refuses writes.
};

// All calls block, run on worker threads, and are safe to repeat after a crash at any point.
// Format, Mount, Unmount and Grow may hang while writes are suspended. Observe, Connect, Resume and
// Abandon must work meanwhile. Nothing that the driver sets up ends with the agent's process.
//
// A resource uses protocol C, `resource-and-stonith`, and no automatic recovery from a split brain.
class Driver {
 public:
  enum class Force { kNo, kYes };

  virtual ~Driver() = default;

  // Returns why this host cannot mirror, with the package to install. Changes nothing.
  virtual absl::Status CheckSupport() = 0;
  virtual absl::StatusOr<DeviceState> Observe(const Device& device) = 0;

  // Preallocates an image of zeros with new metadata, atomically. Its disk is kInconsistent.
  // REQUIRES: there is no image.
  virtual absl::Status Create(const Device& device, int64_t bytes) = 0;
  // Deletes the image. REQUIRES: the device is down.
  virtual absl::Status Destroy(const Device& device) = 0;
  // Loads the module, installs the fence handler, and attaches the image: secondary, stand-alone.
  virtual absl::Status Up(const Device& device) = 0;
  // Also cleans up after a partial Up. Fails while anything holds the device open.
  virtual absl::Status Down(const Device& device) = 0;

  // REQUIRES: kStandAlone.
  virtual absl::Status Connect(const Device& device, const Peering& peering) = 0;
  // Drops the connection as a network failure would: neither disk becomes kOutdated by agreement,
  // and a primary calls the fence handler. Down does the same.
  virtual absl::Status Disconnect(const Device& device) = 0;
  // Declares two new, connected images equal and kUpToDate.
  virtual absl::Status SkipFirstSync(const Device& device) = 0;

  // Without force it fails unless the disk is kConsistent or kUpToDate. If the disk was
  // kInconsistent, the next Mount checks the file system.
  virtual absl::Status Promote(const Device& device, Force force) = 0;
  // Fails while anything holds the device open, such as a container's mount.
  virtual absl::Status Demote(const Device& device) = 0;
  // Lets suspended writes succeed, as a successful fence handler does.
  virtual absl::Status Resume(const Device& device) = 0;
  // Fails all waiting and later writes of a primary; none of them may succeed. Afterwards the
  // device is stand-alone and not suspended, and its disk is kFailed until Down and Up. The next
  // resync covers all blocks that the failed writes have touched.
  virtual absl::Status Abandon(const Device& device) = 0;

  // Makes an empty file system, durably.
  virtual absl::Status Format(const Device& device) = 0;
  // Nothing can be created below `mount_point` while the device is not mounted. A damaged file
  // system is repaired first. DataLoss means that the repair needs an operator. On a mounted device
  // it only turns off the flushes, which each connection turns on.
  virtual absl::Status Mount(const Device& device) = 0;
  virtual absl::Status Unmount(const Device& device) = 0;
  // Fails with the name of another process of the host that has a file of the device open.
  virtual absl::Status CheckNoOpenFiles(const Device& device) = 0;
  // Mounts the image read-only at `kept_mount_point`, until Promote or Down. This replays the
  // journal past DRBD. REQUIRES: the device is secondary, and its pairing has ended for good.
  virtual absl::Status MountKept(const Device& device) = 0;

  // Enlarges this host's image while it is up.
  virtual absl::Status Extend(const Device& device, int64_t bytes) = 0;
  // Enlarges the device and its mounted file system to the size of both images, without a resync.
  virtual absl::Status Grow(const Device& device) = 0;
  // Starts to compare the copies. Differences count as `out_of_sync_bytes` until the next connect.
  virtual absl::Status StartVerify(const Device& device) = 0;
};

}  // namespace keelson::mirror
