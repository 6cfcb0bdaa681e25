// A temporary file for an image, in $TMPDIR or else in /var/tmp.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"
#include "cluster/drivers/engine/docker.h"

namespace keelson::api {

// Blocking calls; any thread. Copies share the file, which has no name and disappears with its last
// user. ResourceExhausted: the directory cannot hold the file.
class SpoolFile {
 public:
  static absl::StatusOr<SpoolFile> Create();

  absl::Status Append(std::string_view bytes) const;
  // Returns a source of `size` bytes from `offset` on. It fails if the file ends before them.
  engine::ByteSource Open(int64_t offset, int64_t size) const;
  // Returns the descriptor, positioned at the start of the file.
  absl::StatusOr<int> Rewind() const;
  // Returns the free space of the file's disk.
  absl::StatusOr<int64_t> FreeBytes() const;

 private:
  std::shared_ptr<const OwnedFd> file_;
};

}  // namespace keelson::api
