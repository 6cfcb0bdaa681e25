#include "cluster/drivers/drbd/image.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include <cstring>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "base/files.h"
#include "base/try.h"
#include "cluster/drivers/drbd/system.h"

namespace keelson::drbd {
namespace {

constexpr int64_t kMebibyte = int64_t{1} << 20;
constexpr int kLoopAttempts = 20;

// The bitmap has one bit for each 4 KiB. The superblock and the activity log need 36 KiB.
int64_t MetadataBytes(int64_t image_bytes) {
  return (image_bytes / 4096 / 8 / kMebibyte + 2) * kMebibyte;
}

// Never shrinks the file. The size changes last, so that a crash leaves the old size or the new.
absl::Status Preallocate(const std::string& path, int64_t bytes) {
  const OwnedFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file.ok()) return SystemError("open", path);
  const int64_t size = ::lseek(file.get(), 0, SEEK_END);
  if (size >= bytes) return SyncPath(path);
  // Copy-on-write would defeat the preallocation. Only btrfs knows the flag.
  if (size == 0) ChangeFileFlag(path, FS_NOCOW_FL, FlagChange::kSet).IgnoreError();
  // An attempt that fails fills the disk for a moment, which harms other programs.
  std::error_code error;
  const auto available = static_cast<int64_t>(std::filesystem::space(path, error).available);
  if (!error && available < bytes - size) {
    return absl::ResourceExhaustedError(absl::StrCat(path, " needs ", (bytes - size) / kMebibyte,
                                                     " MiB more, and its disk has ",
                                                     available / kMebibyte, " MiB free"));
  }
  absl::Status status;
  if (::fallocate(file.get(), FALLOC_FL_KEEP_SIZE, 0, bytes) != 0) {
    status = SystemError("preallocate", path);
  }
  if (::ftruncate(file.get(), status.ok() ? bytes : size) != 0) return SystemError("resize", path);
  return status.ok() ? SyncPath(path) : status;
}

// Returns the names, such as loop3, of the loop devices on a file.
std::vector<std::string> LoopsOn(const std::string& path) {
  std::error_code error;
  const std::string real = std::filesystem::canonical(path, error);
  std::vector<std::string> names = ListNames("/sys/block");
  std::erase_if(names, [&](const std::string& name) {
    return error || FirstLine("/sys/block/" + name + "/loop/backing_file") != real;
  });
  return names;
}

absl::Status RefreshLoopSize(const std::string& path) {
  for (const std::string& name : LoopsOn(path)) {
    const OwnedFd loop(::open(("/dev/" + name).c_str(), O_RDWR | O_CLOEXEC));
    if (!loop.ok() || ::ioctl(loop.get(), LOOP_SET_CAPACITY, 0) != 0) {
      return SystemError("resize the loop device of", path);
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<LoopDevice> OpenLoop(const std::string& path) {
  const OwnedFd file(::open(path.c_str(), O_RDWR | O_CLOEXEC));
  if (!file.ok()) return SystemError("open", path);
  const OwnedFd control(::open("/dev/loop-control", O_RDWR | O_CLOEXEC));
  if (!control.ok()) return SystemError("open", "/dev/loop-control");
  loop_config config{};
  config.fd = static_cast<uint32_t>(file.get());
  config.block_size = 4096;  // Both hosts need the same, and this one suits every disk.
  config.info.lo_flags = LO_FLAGS_AUTOCLEAR;
  // Another program may take the free device first.
  for (int attempt = 0; attempt < kLoopAttempts; ++attempt) {
    const std::string name = absl::StrCat("loop", ::ioctl(control.get(), LOOP_CTL_GET_FREE));
    LoopDevice loop = {.path = "/dev/" + name};
    loop.handle = OwnedFd(::open(loop.path.c_str(), O_RDWR | O_CLOEXEC));
    if (!loop.handle.ok() || ::ioctl(loop.handle.get(), LOOP_CONFIGURE, &config) != 0) continue;
    // If the file system does not allow direct I/O, the device uses the page cache.
    ::ioctl(loop.handle.get(), LOOP_SET_DIRECT_IO, 1);
    // A discard would punch a hole into the file.
    KEELSON_TRY(WriteSetting("/sys/block/" + name + "/queue/discard_max_bytes", "0"));
    return loop;
  }
  return SystemError("set up a loop device for", path);
}

}  // namespace

absl::Status CheckDurableLoops() {
  const std::string release = FirstLine("/proc/sys/kernel/osrelease");
  if (::strverscmp(release.c_str(), "6.1") >= 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the kernel is Linux ", release, "; install version 6.1 or later"));
}

absl::Status CheckSynchronousFiles(const std::string& directory) {
  const std::string path = directory + "/.attribute-test";
  CreatePrivateDirectory(directory).IgnoreError();
  // A full disk says nothing about the attribute, and must not disable the images that exist.
  if (!OwnedFd(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)).ok())
    return absl::OkStatus();
  const absl::Status changed = ChangeFileFlag(path, FS_SYNC_FL, FlagChange::kSet);
  ::unlink(path.c_str());
  if (changed.ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "the file system of ", directory, " refuses `chattr +S`; mount ext4, XFS or btrfs there"));
}

Image::Image(const mirror::Device& device)
    : minor_(device.minor),
      directory_(device.directory),
      data_(directory_ + "/image"),
      metadata_(directory_ + "/metadata") {}

absl::Status Image::RunDrbdmeta(const std::string& file, const std::string& command) const {
  return RunProgram(
      {"drbdmeta", "--force", absl::StrCat(minor_), "v08", file, "flex-external", command});
}

absl::StatusOr<int64_t> Image::Bytes() const {
  struct stat file = {};
  if (::stat(data_.c_str(), &file) != 0 && errno != ENOENT) return SystemError("examine", data_);
  return file.st_size;
}

absl::StatusOr<int64_t> Image::UsableBytes() const {
  const std::vector<std::string> loops = LoopsOn(data_);
  if (loops.size() != 1) return Bytes();
  const int64_t bytes = BlockDeviceBytes(loops.front());
  return bytes > 0 ? bytes : Bytes();
}

absl::Status Image::Create(int64_t bytes) const {
  KEELSON_TRY_VALUE(present, Bytes());
  if (present != 0) return absl::AlreadyExistsError(data_ + " exists already");
  const std::string incomplete = data_ + ".new";
  absl::Status status = Destroy();
  if (status.ok()) status = CreatePrivateDirectory(directory_);
  if (status.ok()) status = Preallocate(incomplete, bytes);
  if (status.ok()) status = Preallocate(metadata_, MetadataBytes(bytes));
  if (status.ok()) status = RunDrbdmeta(metadata_, "create-md");
  if (status.ok()) status = SyncPath(metadata_);
  if (status.ok() && ::rename(incomplete.c_str(), data_.c_str()) != 0) {
    status = SystemError("rename", incomplete);
  }
  if (status.ok()) status = SyncPath(directory_);
  if (status.ok()) status = SyncPath(directory_ + "/..");
  if (!status.ok()) Destroy().IgnoreError();
  return status;
}

absl::Status Image::Extend(int64_t bytes) const {
  if (::access(data_.c_str(), F_OK) != 0) return SystemError("enlarge", data_);
  absl::Status status = Preallocate(metadata_, MetadataBytes(bytes));
  if (status.ok()) status = RefreshLoopSize(metadata_);
  if (status.ok()) status = Preallocate(data_, bytes);
  return status.ok() ? RefreshLoopSize(data_) : status;
}

absl::Status Image::Destroy() const {
  // The image goes first, so that it never exists without its metadata.
  for (const std::string& path : {data_, data_ + ".new", metadata_, directory_ + kUncheckedMark}) {
    if (::unlink(path.c_str()) != 0 && errno != ENOENT) return SystemError("remove", path);
  }
  ::rmdir(directory_.c_str());
  return absl::OkStatus();
}

absl::StatusOr<LoopDevice> Image::OpenData() const {
  KEELSON_TRY(CheckDurableLoops());
  KEELSON_TRY(ChangeFileFlag(data_, FS_SYNC_FL, FlagChange::kSet));
  return OpenLoop(data_);
}

absl::StatusOr<LoopDevice> Image::OpenMetadata() const {
  auto loop = OpenLoop(metadata_);
  if (!loop.ok()) return loop;
  KEELSON_TRY(RunDrbdmeta(loop->path, "apply-al"));
  return loop;
}

}  // namespace keelson::drbd
