#include "cluster/drivers/drbd/file_system.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/atomic_file.h"
#include "base/files.h"
#include "base/owned_fd.h"
#include "base/try.h"
#include "cluster/drivers/drbd/image.h"
#include "cluster/drivers/drbd/mounts.h"
#include "cluster/drivers/drbd/system.h"

namespace keelson::drbd {
namespace {

std::string DevicePath(const mirror::Device& device) {
  return absl::StrCat("/dev/drbd", device.minor);
}

absl::StatusOr<bool> IsMounted(const mirror::Device& device) {
  KEELSON_TRY_VALUE(mountinfo, ReadFileContent("/proc/self/mountinfo"));
  // The mount point itself is not resolved, because its file system may have failed.
  const std::filesystem::path given = device.mount_point;
  std::error_code error;
  const std::string real =
      std::filesystem::canonical(given.parent_path(), error) / given.filename();
  const std::vector<MountEntry> mounts = ParseMounts(mountinfo, device.minor);
  return std::any_of(mounts.begin(), mounts.end(),
                     [&real](const MountEntry& mount) { return mount.mount_point == real; });
}

// Reads `s_state` and `s_error_count` of ext4's superblock. e2fsck clears both.
bool HasRecordedErrors(const mirror::Device& device) {
  constexpr off_t kSuperblock = 1024;
  constexpr size_t kState = 0x3A;
  constexpr size_t kErrorCount = 0x194;
  constexpr uint8_t kErrorsDetected = 2;
  std::array<uint8_t, kErrorCount + sizeof(uint32_t)> block = {};
  const OwnedFd file(::open(DevicePath(device).c_str(), O_RDONLY | O_CLOEXEC));
  // The mount reports a device that cannot be read.
  if (::pread(file.get(), block.data(), block.size(), kSuperblock) != std::ssize(block))
    return false;
  return (block[kState] & kErrorsDetected) != 0 ||
         std::any_of(block.begin() + kErrorCount, block.end(),
                     [](uint8_t byte) { return byte != 0; });
}

// Makes only the safe repairs, as a boot does. e2fsck exits with 1 after a repair.
absl::Status RepairIfDamaged(const mirror::Device& device) {
  const std::string mark = device.directory + kUncheckedMark;
  const bool is_marked = ::access(mark.c_str(), F_OK) == 0;
  if (!is_marked && !HasRecordedErrors(device)) return absl::OkStatus();
  const std::vector<std::string> check = {"e2fsck", "-f", "-p", DevicePath(device)};
  absl::Status checked = RunProgram(check);
  // A failing disk may record no error, so only a run without findings clears the mark.
  if (is_marked && !checked.ok()) checked = RunProgram(check);
  if (checked.ok()) ::unlink(mark.c_str());
  if ((checked.ok() || !is_marked) && !HasRecordedErrors(device)) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the file system is damaged; run `e2fsck -f ", DevicePath(device),
                   "` on this host, or restore a backup (", checked.message(), ")"));
}

}  // namespace

absl::Status ObserveFileSystem(const mirror::Device& device, mirror::DeviceState& state) {
  KEELSON_TRY_VALUE(mounted, IsMounted(device));
  state.mounted = mounted;
  struct statvfs usage = {};
  if (state.mounted && ::statvfs(device.mount_point.c_str(), &usage) == 0) {
    state.used_bytes = static_cast<int64_t>((usage.f_blocks - usage.f_bfree) * usage.f_frsize);
    state.free_bytes = static_cast<int64_t>(usage.f_bavail * usage.f_frsize);
    state.used_inodes_percent = static_cast<int64_t>((usage.f_files - usage.f_ffree) * 100 /
                                                     std::max<fsfilcnt_t>(usage.f_files, 1));
    // The options of the mount may still say `rw` after an error.
    const std::string errors =
        FirstLine(absl::StrCat("/sys/fs/ext4/drbd", device.minor, "/errors_count"));
    state.damaged = !errors.empty() && errors != "0";
  }
  return absl::OkStatus();
}

// DRBD and the loop device may turn a request to write zeros into a hole in the image. The image
// starts as zeros, so neither mkfs nor the kernel clears the inode tables.
absl::Status FormatFileSystem(const mirror::Device& device) {
  return RunProgram({"mkfs.ext4", "-q", "-F", "-T", "default", "-b", "4096", "-m", "0", "-E",
                     "nodiscard,lazy_itable_init=1,lazy_journal_init=1", DevicePath(device)});
}

absl::Status MountFileSystem(const mirror::Device& device) {
  const auto mounted = IsMounted(device);
  if (!mounted.ok() || *mounted) return mounted.status();
  KEELSON_TRY(CreatePrivateDirectory(device.mount_point));
  KEELSON_TRY(ChangeFileFlag(device.mount_point, FS_IMMUTABLE_FL, FlagChange::kSet));
  KEELSON_TRY(RepairIfDamaged(device));
  // With _netdev, systemd unmounts the file system before it stops the network. Barriers are
  // not needed, because the device completes only durable writes.
  KEELSON_TRY(
      RunProgram({"mount", "-t", "ext4", "-o", "_netdev,nobarrier,noinit_itable,errors=remount-ro",
                  DevicePath(device), device.mount_point}));
  return WriteSetting(absl::StrCat("/sys/fs/ext4/drbd", device.minor, "/extent_max_zeroout_kb"),
                      "0");
}

absl::Status UnmountFileSystem(const mirror::Device& device) {
  const auto mounted = IsMounted(device);
  if (!mounted.ok() || !*mounted) return mounted.status();
  return RunProgram({"umount", device.mount_point});
}

absl::Status GrowFileSystem(const mirror::Device& device) {
  KEELSON_TRY(RunProgram({"resize2fs", DevicePath(device)}));
  // The new size must survive a failover.
  return RunProgram({"sync", "--file-system", device.mount_point});
}

absl::Status RemoveMountPoint(const mirror::Device& device) {
  if (::access(device.mount_point.c_str(), F_OK) != 0) return absl::OkStatus();
  absl::Status status = ChangeFileFlag(device.mount_point, FS_IMMUTABLE_FL, FlagChange::kClear);
  if (status.ok() && ::rmdir(device.mount_point.c_str()) != 0) {
    status = SystemError("remove", device.mount_point);
  }
  return status;
}

absl::Status DemandCheck(const mirror::Device& device) {
  return WriteFileAtomically(device.directory + kUncheckedMark, "");
}

absl::Status MountKeptImage(const mirror::Device& device) {
  KEELSON_TRY(UnmountKeptImage(device));
  // With the mode of the image's root, the mount point itself keeps no user out.
  KEELSON_TRY(CreatePrivateDirectory(std::filesystem::path(device.kept_mount_point).parent_path()));
  KEELSON_TRY(CreatePrivateDirectory(device.kept_mount_point));
  KEELSON_TRY_VALUE(loop, Image(device).OpenData());
  return RunProgram({"mount", "-t", "ext4", "-o", "ro", loop.path, device.kept_mount_point});
}

absl::Status UnmountKeptImage(const mirror::Device& device) {
  const std::string& path = device.kept_mount_point;
  if (::rmdir(path.c_str()) == 0 || errno != EBUSY) return absl::OkStatus();
  // A reader must not hold up the services.
  KEELSON_TRY(RunProgram({"umount", "--lazy", path}));
  ::rmdir(path.c_str());
  return absl::OkStatus();
}

}  // namespace keelson::drbd
