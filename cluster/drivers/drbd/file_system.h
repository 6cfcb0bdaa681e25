// The ext4 file system on a DRBD device.
#pragma once

#include "cluster/mirror/driver.h"

namespace keelson::drbd {

// Sets `mounted` and the fields about the file system.
absl::Status ObserveFileSystem(const mirror::Device& device, mirror::DeviceState& state);

absl::Status FormatFileSystem(const mirror::Device& device);
absl::Status MountFileSystem(const mirror::Device& device);
absl::Status UnmountFileSystem(const mirror::Device& device);
absl::Status GrowFileSystem(const mirror::Device& device);
absl::Status RemoveMountPoint(const mirror::Device& device);
// Makes the next mount check the file system, also after a reboot.
absl::Status DemandCheck(const mirror::Device& device);

absl::Status MountKeptImage(const mirror::Device& device);
absl::Status UnmountKeptImage(const mirror::Device& device);

}  // namespace keelson::drbd
