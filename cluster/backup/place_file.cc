#include "cluster/backup/place_file.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include <csignal>
#include <cstdio>
#include <filesystem>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/drivers/rsync/listing.h"
#include "cluster/drivers/rsync/ranges.h"

namespace keelson::backup {
namespace {

// Every user can read the report of a host, so these errors do not name the file.
absl::Status PlacingError(const char* action) {
  return absl::ErrnoToStatus(errno, std::string("can't ") + action);
}

bool CopyAttributes(const OwnedFd& from, const OwnedFd& to) {
  std::string names(XATTR_LIST_MAX, '\0');
  const ssize_t listed = flistxattr(from.get(), names.data(), names.size());
  if (listed < 0) return errno == ENOTSUP;
  names.resize(static_cast<size_t>(listed));
  std::string value(XATTR_SIZE_MAX, '\0');
  const std::vector<std::string> all = absl::StrSplit(names, '\0', absl::SkipEmpty());
  for (const std::string& name : all) {
    // The file inherits the label that the present containers may use.
    if (name == "security.selinux") continue;
    const ssize_t size = fgetxattr(from.get(), name.c_str(), value.data(), value.size());
    if (size < 0 ||
        fsetxattr(to.get(), name.c_str(), value.data(), static_cast<size_t>(size), 0) != 0)
      return false;
  }
  return true;
}

absl::Status CopyMetadata(const OwnedFd& from, const OwnedFd& to) {
  struct stat facts {};
  if (fstat(from.get(), &facts) != 0) return PlacingError("read the fetched file");
  const timespec times[] = {facts.st_atim, facts.st_mtim};
  const bool copied = fchown(to.get(), facts.st_uid, facts.st_gid) == 0 &&
                      CopyAttributes(from, to) && fchmod(to.get(), facts.st_mode & ALLPERMS) == 0 &&
                      futimens(to.get(), times) == 0;
  return copied ? absl::OkStatus() : PlacingError("set the owner, mode or attributes");
}

absl::StatusOr<OwnedFd> MakeDirectories(const std::string& from, const std::string& to,
                                        const std::filesystem::path& path) {
  constexpr int kFlags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
  OwnedFd saved(open(from.c_str(), kFlags));
  OwnedFd live(open(to.c_str(), kFlags));
  if (!live.ok()) return PlacingError("open the volume");
  for (const std::filesystem::path& name : path) {
    const bool is_new = mkdirat(live.get(), name.c_str(), 0700) == 0;
    if (is_new ? fsync(live.get()) != 0 : errno != EEXIST)
      return PlacingError("create a directory");
    saved = OwnedFd(openat(saved.get(), name.c_str(), kFlags | O_NOFOLLOW));
    live = OwnedFd(openat(live.get(), name.c_str(), kFlags | O_NOFOLLOW));
    if (!live.ok()) return PlacingError("open a directory of the path, which must not be a link");
    if (is_new) KEELSON_TRY(CopyMetadata(saved, live));
  }
  return live;
}

absl::Status WriteCopy(const OwnedFd& source, const OwnedFd& directory, const char* name) {
  unlinkat(directory.get(), name, 0);
  const OwnedFd file(openat(directory.get(), name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file.ok()) return PlacingError("create the file");
  off_t offset = 0;
  while (const ssize_t sent = sendfile(file.get(), source.get(), &offset, 1 << 30)) {
    if (sent < 0 && errno != EINTR) return PlacingError("write the file");
  }
  KEELSON_TRY(CopyMetadata(source, file));
  return fsync(file.get()) == 0 ? absl::OkStatus() : PlacingError("write the file");
}

// A program with the file open would go on writing to the former one. The kernel grants a lease
// only on a file that nobody else has open. Its signal is one that processes ignore.
bool IsOpenElsewhere(const OwnedFd& file) {
  if (fcntl(file.get(), F_SETSIG, SIGURG) != 0) return false;
  if (fcntl(file.get(), F_SETLEASE, F_WRLCK) != 0) return errno == EAGAIN;
  fcntl(file.get(), F_SETLEASE, F_UNLCK);
  return false;
}

}  // namespace

absl::StatusOr<Placed> PlaceFile(const std::string& from, const std::string& to,
                                 const std::string& path, const std::string& suffix) {
  static constexpr char kIncomplete[] = ".keelson-restoring";
  const auto source = rsync::OpenFileBelow(from, path, O_RDONLY);
  if (!source.ok() || path.starts_with('/'))
    return absl::NotFoundError(
        "the backup has no regular file at that path; for a directory, restore the whole volume, "
        "or use restic");
  KEELSON_TRY(rsync::CheckRoom(to, lseek(source->get(), 0, SEEK_END), 1));
  KEELSON_TRY_VALUE(directory,
                    MakeDirectories(from, to, std::filesystem::path(path).parent_path()));
  const int at = directory.get();
  const absl::Cleanup remove = [at] { unlinkat(at, kIncomplete, 0); };
  KEELSON_TRY(WriteCopy(*source, directory, kIncomplete));

  if (const auto former = rsync::OpenFileBelow(to, path, O_RDONLY);
      former.ok() && IsOpenElsewhere(*former))
    return absl::FailedPreconditionError("a program has the file open; run `kvctl stop` first");
  const std::string name = std::filesystem::path(path).filename();
  const std::string aside = name + suffix;
  const bool exists = linkat(at, name.c_str(), at, aside.c_str(), 0) == 0;
  if (!exists && errno != ENOENT) return PlacingError("keep what is at that path now");
  if (renameat(at, kIncomplete, at, name.c_str()) != 0 || fsync(at) != 0)
    return PlacingError("rename the file");
  return exists ? Placed::kReplaced : Placed::kNew;
}

}  // namespace keelson::backup
