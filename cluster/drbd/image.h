// The two preallocated files of one copy, `image` and `metadata`, and their loop devices.
#pragma once

#include <cstdint>
#include <string>

#include "base/owned_fd.h"
#include "cluster/drbd/system.h"
#include "cluster/mirror/driver.h"

namespace keelson::drbd {

// The kernel detaches the file as soon as neither `handle` nor DRBD holds the device open.
struct LoopDevice {
  std::string path = {};
  OwnedFd handle = OwnedFd();
};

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

  absl::StatusOr<LoopDevice> OpenData() const;
  // Also marks the blocks that were being written at a crash as out of sync.
  absl::StatusOr<LoopDevice> OpenMetadata() const;

  // Makes every write to the image durable before it completes. A secondary needs that, because
  // DRBD completes a flush without waiting for the peer's flush.
  absl::Status ChangeWriteThrough(FlagChange change) const;

 private:
  absl::Status RunDrbdmeta(const std::string& file, const std::string& command) const;

  const int64_t minor_;
  const std::string directory_;
  const std::string data_;
  const std::string metadata_;
};

}  // namespace keelson::drbd
