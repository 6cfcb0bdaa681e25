#include "cluster/content/blobs.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <system_error>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/files.h"
#include "cluster/content/manifest.h"

namespace keelson::content {

absl::Status SystemError(const std::string& path) {
  const std::error_code error(errno, std::generic_category());
  return absl::FailedPreconditionError(absl::StrCat(path, ": ", error.message()));
}

absl::StatusOr<std::string> ReadParts(const OwnedFd& file, const std::string& path,
                                      const Sink& sink) {
  constexpr size_t kPartBytes = 128 << 10;
  const auto buffer = std::make_unique_for_overwrite<char[]>(kPartBytes);
  Sha256 digest;
  while (true) {
    const ssize_t count = read(file.get(), buffer.get(), kPartBytes);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return SystemError(path);
    if (count == 0) return absl::BytesToHexString(digest.Finish());
    const std::string_view part(buffer.get(), static_cast<size_t>(count));
    digest.Add(part);
    if (absl::Status taken = sink(part); !taken.ok()) return taken;
  }
}

absl::Status BlobWriter::Append(std::string_view part) {
  check_.Add(part);
  return file_->Append(part);
}

absl::Status BlobWriter::Commit() {
  if (absl::BytesToHexString(check_.Finish()) == digest_) return file_->Commit();
  return absl::AbortedError("a file changed while it was copied; try again");
}

std::string Blobs::PathOf(const std::string& digest) const {
  KEELSON_CHECK(IsDigest(digest), "a digest is validated where it enters the program");
  return absl::StrCat(directory_, "/", digest);
}

bool Blobs::Claim(const std::string& digest) const {
  return utimensat(AT_FDCWD, PathOf(digest).c_str(), nullptr, 0) == 0;
}

absl::StatusOr<BlobWriter> Blobs::Create(const std::string& digest) const {
  if (absl::Status made = CreatePrivateDirectory(directory_); !made.ok()) return made;
  auto file = AtomicFile::Create(PathOf(digest), {.durable = false});
  if (!file.ok()) return file.status();
  return BlobWriter(*std::move(file), digest);
}

absl::Status Blobs::Read(const std::string& digest, const Sink& sink) const {
  const std::string path = PathOf(digest);
  const OwnedFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.ok()) return errno == ENOENT ? absl::NotFoundError(path) : SystemError(path);
  const auto found = ReadParts(file, path, sink);
  if (!found.ok() || *found == digest) return found.status();
  Remove(digest);
  return absl::NotFoundError(path + " was damaged");
}

absl::StatusOr<std::string> Blobs::ReadWhole(const std::string& digest) const {
  std::string bytes;
  const absl::Status status = Read(digest, [&bytes](std::string_view part) {
    bytes += part;
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return bytes;
}

void Blobs::Remove(const std::string& digest) const { unlink(PathOf(digest).c_str()); }

}  // namespace keelson::content
