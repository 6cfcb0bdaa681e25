#include "cluster/backup/spool.h"

#include <fcntl.h>
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "base/files.h"
#include "base/owned_fd.h"
#include "cluster/drivers/rsync/listing.h"

namespace keelson::backup {
namespace {

absl::Status FillSpool(const restic::Source& source, const OwnedFd& file,
                       const std::string& directory) {
  constexpr size_t kCheckEvery = 16 << 20;
  size_t unchecked = kCheckEvery;
  return source([&](std::string_view part) {
    if (!file.WriteAll(part)) return absl::ErrnoToStatus(errno, "can't write to " + directory);
    unchecked += part.size();
    if (unchecked < kCheckEvery) return absl::OkStatus();
    unchecked = 0;
    absl::Status room = rsync::CheckRoom(directory, 2 * kCheckEvery, 0);
    if (!absl::IsResourceExhausted(room)) return room;
    return absl::ResourceExhaustedError(
        absl::StrCat("a dump needs a local copy, but the disk of ", directory,
                     " is nearly full; free some space, or use the method stop"));
  });
}

}  // namespace

absl::Status Spool(const restic::Source& source, const std::string& directory,
                   const restic::Sink& sink) {
  if (absl::Status status = CreatePrivateDirectory(directory); !status.ok()) return status;
  const std::string path = directory + "/spool";
  const OwnedFd file(open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!file.ok() || unlink(path.c_str()) != 0)
    return absl::ErrnoToStatus(errno, "can't create " + path);
  if (absl::Status status = FillSpool(source, file, directory); !status.ok()) return status;
  // A failed writeback must not go unnoticed.
  if (fdatasync(file.get()) != 0) return absl::ErrnoToStatus(errno, "can't write " + path);
  std::string part(256 << 10, '\0');
  for (off_t sent = 0;;) {
    const ssize_t size = pread(file.get(), part.data(), part.size(), sent);
    if (size < 0) return absl::ErrnoToStatus(errno, "can't read " + path);
    if (size == 0) return absl::OkStatus();
    if (absl::Status status = sink({part.data(), static_cast<size_t>(size)}); !status.ok())
      return status;
    sent += size;
  }
}

}  // namespace keelson::backup
