// Where a command saves what it was asked to save: a file that appears under its name once it is
// whole and on the disk, or whatever else has that name.
#pragma once

#include <iosfwd>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace keelson::kvctl {

// Whether `name` is "-" or another name of the standard output.
bool IsStandardOutput(const std::string& name);

// Errors name the file.
class SaveFile {
 public:
  // Writes NAME.part, which Commit makes NAME; dropped before that, it removes the part. Only a
  // regular file is replaced: a pipe or a device gets the bytes as they come. A symbolic link stays
  // one, and what it leads to is written.
  static absl::StatusOr<std::unique_ptr<SaveFile>> Create(const std::string& name);
  // The same, but writes to `out`, which must outlive it, if `name` is the standard output.
  static absl::StatusOr<std::unique_ptr<SaveFile>> Create(const std::string& name,
                                                          std::ostream& out);
  ~SaveFile();
  SaveFile(const SaveFile&) = delete;
  SaveFile& operator=(const SaveFile&) = delete;

  absl::Status Append(std::string_view bytes);
  // Syncs, renames (an older file of that name is replaced) and syncs the directory.
  absl::Status Commit();

 private:
  SaveFile(std::string name, std::string part, int fd, std::ostream* out);
  absl::Status Failed(const char* what) const;

  const std::string name_;
  const std::string part_;  // name_, if the bytes go there at once
  const int fd_;            // -1: out_ gets them
  std::ostream* const out_;
  bool committed_ = false;
};

}  // namespace keelson::kvctl
