// The two preallocated files of one copy, `image` and `metadata`, and their loop devices.
#pragma once

#include <cstdint>
#include <string>

#include "base/owned_fd.h"
#include "cluster/mirror/driver.h"

namespace keelson::drbd {

// The kernel detaches the file as soon as neither `handle` nor DRBD holds the device open.
struct LoopDevice {
  std::string path = {};
  OwnedFd handle = OwnedFd();
};

// While this file is beside an image, its file system is checked before a mount.
inline constexpr char kUncheckedMark[] = "/unchecked";

// Fails on an older kernel, whose loop devices ignore that a file is synchronous.
absl::Status CheckDurableLoops();
// Fails if the file system of `directory` cannot make a file synchronous, as with ZFS.
absl::Status CheckSynchronousFiles(const std::string& directory);

class Image {
 public:
  explicit Image(const mirror::Device& device);

  // Returns 0 if there is no complete image.
  absl::StatusOr<int64_t> Bytes() const;
  // Is less than Bytes if a crash has interrupted Extend before the loop device grew.
  absl::StatusOr<int64_t> UsableBytes() const;
  absl::Status Create(int64_t bytes) const;
  absl::Status Extend(int64_t bytes) const;
  absl::Status Destroy() const;

  // A write to this device is durable when it completes.
  absl::StatusOr<LoopDevice> OpenData() const;
  // Also marks the blocks that were being written at a crash as out of sync.
  absl::StatusOr<LoopDevice> OpenMetadata() const;

 private:
  absl::Status RunDrbdmeta(const std::string& file, const std::string& command) const;

  const int64_t minor_;
  const std::string directory_;
  const std::string data_;
  const std::string metadata_;
};

}  // namespace keelson::drbd
