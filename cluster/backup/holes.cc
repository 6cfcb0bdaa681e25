#include "cluster/backup/holes.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "base/try.h"
#include "cluster/drivers/rsync/listing.h"
#include "cluster/drivers/rsync/ranges.h"

namespace keelson::backup {
namespace {

constexpr int64_t kSmallestHole = 64 << 10;

bool DigInFile(const OwnedFd& file, const std::function<bool()>& cancelled) {
  struct stat facts {};
  if (fstat(file.get(), &facts) != 0) return false;
  // A change would take a program's capabilities away.
  if (fgetxattr(file.get(), "security.capability", nullptr, 0) >= 0) return true;
  const std::string zeros(kSmallestHole, '\0');
  std::string block = zeros;
  for (off_t at = 0, begin = 0; at <= facts.st_size && !cancelled(); at += kSmallestHole) {
    if (pread(file.get(), block.data(), block.size(), at) == kSmallestHole && block == zeros)
      continue;
    constexpr int kPunch = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;
    if (begin < at && fallocate(file.get(), kPunch, begin, at - begin) != 0) break;
    begin = at + kSmallestHole;
  }
  const timespec times[] = {facts.st_atim, facts.st_mtim};
  return futimens(file.get(), times) == 0;
}

}  // namespace

absl::Status DigHoles(const std::string& tree, const std::function<bool()>& cancelled) {
  KEELSON_TRY_VALUE(listing, rsync::List(tree, rsync::Writers::kStopped));
  for (const auto& [path, stamp] : listing.files) {
    if (stamp.size < kSmallestHole) continue;
    KEELSON_TRY_VALUE(file, rsync::OpenFileBelow(tree, path, O_RDWR));
    if (!DigInFile(file, cancelled))
      return absl::ErrnoToStatus(errno, "can't keep the time of a file in " + tree);
  }
  return absl::OkStatus();
}

}  // namespace keelson::backup
