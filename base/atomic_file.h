// Replaces a file so that readers, and the disk after a crash, have the old content or the new.
//
// The steps are: write a temporary file in the same directory, set its owner and mode, sync it,
// rename it, sync the directory. All errors are FailedPrecondition and name the file and the cause.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/owned_fd.h"

namespace keelson {

struct AtomicFileOptions {
  struct Owner {
    uid_t user = 0;
    gid_t group = 0;
  };
  // The umask does not narrow it. Until Commit, only the writer's user can read the file.
  std::optional<mode_t> mode = {};  // default: 0600
  std::optional<Owner> owner = {};  // default: the writer
  // Names the temporary file PATH + suffix, so that the next write replaces one that a crash left.
  // That requires a single writer. By default the name is random, and writers may overlap.
  std::optional<std::string> temporary_suffix = {};
  // False skips both syncs, for a file that has no meaning after a reboot.
  bool durable = true;
};

// For content that arrives in parts. One thread at a time.
class AtomicFile {
 public:
  // The directory of `path` must exist. A symbolic link at `path` is replaced, not followed.
  static absl::StatusOr<std::unique_ptr<AtomicFile>> Create(const std::string& path,
                                                            AtomicFileOptions options = {});
  // Removes the temporary file unless Commit has renamed it.
  ~AtomicFile();
  AtomicFile(const AtomicFile&) = delete;
  AtomicFile& operator=(const AtomicFile&) = delete;

  // REQUIRES, for both: Commit has not been called, and no Append has failed.
  absl::Status Append(std::string_view bytes);
  absl::Status Commit();

 private:
  AtomicFile(std::string path, std::string temporary, OwnedFd file, AtomicFileOptions options);

  const std::string path_;
  const std::string temporary_;
  const OwnedFd file_;
  const AtomicFileOptions options_;
  bool renamed_ = false;
};

// Create, Append and Commit in one call.
absl::Status WriteFileAtomically(const std::string& path, std::string_view content,
                                 AtomicFileOptions options = {});

}  // namespace keelson
