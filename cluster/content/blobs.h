// Contents of files, in a directory in which each is named by its SHA-256.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/atomic_file.h"
#include "base/owned_fd.h"
#include "base/sha256.h"

namespace keelson::content {

using Sink = std::function<absl::Status(std::string_view part)>;

// FailedPrecondition with the text of errno.
absl::Status SystemError(const std::string& path);

// Passes the rest of a file to `sink` in parts, and returns the SHA-256 of those parts.
absl::StatusOr<std::string> ReadParts(const OwnedFd& file, const std::string& path,
                                      const Sink& sink);

// One blob that arrives in parts. It is not synced, because each use checks its digest.
class BlobWriter {
 public:
  BlobWriter(std::unique_ptr<AtomicFile> file, std::string digest)
      : file_(std::move(file)), digest_(std::move(digest)) {}

  absl::Status Append(std::string_view part);
  // Aborted if the parts do not have the expected digest.
  absl::Status Commit();

 private:
  std::unique_ptr<AtomicFile> file_;
  std::string digest_;
  Sha256 check_;
};

// Any thread.
class Blobs {
 public:
  explicit Blobs(std::string directory) : directory_(std::move(directory)) {}

  // Whether the blob exists. Also renews its age, since the caller is going to rely on it.
  bool Claim(const std::string& digest) const;
  absl::StatusOr<BlobWriter> Create(const std::string& digest) const;
  // NotFound if the blob is missing. A damaged blob is removed, and counts as missing.
  absl::Status Read(const std::string& digest, const Sink& sink) const;
  absl::StatusOr<std::string> ReadWhole(const std::string& digest) const;
  void Remove(const std::string& digest) const;

  const std::string& directory() const { return directory_; }

 private:
  std::string PathOf(const std::string& digest) const;

  std::string directory_;
};

}  // namespace keelson::content
