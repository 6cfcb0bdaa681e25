// Where a command saves what it was asked to save: a file that appears under its name once it is
// whole and on the disk, or whatever else has that name.
#pragma once

#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/atomic_file.h"
#include "base/owned_fd.h"

namespace keelson::kvctl {

// Whether `name` is "-" or another name of the standard output.
bool IsStandardOutput(const std::string& name);

// Ends the name of a file until it is complete.
inline constexpr char kPartSuffix[] = ".part";

// Takes the lock that the writer of a partial file or a change file holds. Returns
// FailedPrecondition if another process has it, and no descriptor if the file cannot be opened.
absl::StatusOr<OwnedFd> LockForWriting(const std::string& path);

// Errors name the file.
class SaveFile {
 public:
  // Writes NAME.part, which Commit makes NAME; dropped before that, it removes the part. Only a
  // regular file is replaced: a pipe or a device gets the bytes as they come. A symbolic link stays
  // one, and what it leads to is written. Fails while another process saves the same file.
  static absl::StatusOr<std::unique_ptr<SaveFile>> Create(const std::string& name);
  // The same, but writes to `out`, which must outlive it, if `name` is the standard output.
  static absl::StatusOr<std::unique_ptr<SaveFile>> Create(const std::string& name,
                                                          std::ostream& out);

  absl::Status Append(std::string_view bytes);
  // Syncs, renames (an older file of that name is replaced) and syncs the directory.
  absl::Status Commit();

 private:
  explicit SaveFile(std::string name) : name_(std::move(name)) {}

  const std::string name_;
  OwnedFd part_lock_;  // released after regular_ has removed or renamed the part
  // Exactly one of these receives the bytes.
  std::unique_ptr<AtomicFile> regular_;
  OwnedFd device_;  // or a pipe
  std::ostream* out_ = nullptr;
};

}  // namespace keelson::kvctl
