// Appends to the change file of a full backup. server/backup/README.md describes the format.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"
#include "proto/keelson/backup.pb.h"

namespace keelson::kvctl {

// Holds the file's lock while it lives. One thread at a time. Errors name the file.
class ChangeFile {
 public:
  // Begins the change file of `full_backup` as a partial file, which only its owner can read.
  static absl::StatusOr<std::unique_ptr<ChangeFile>> Create(const std::string& full_backup,
                                                            int64_t series,
                                                            const v1::LogCursor& start);
  // Reads the change file of `full_backup` to its end, and cuts off an interrupted append.
  // NotFound: there is none. DataLoss: it is damaged, and stays as it is.
  static absl::StatusOr<std::unique_ptr<ChangeFile>> Resume(const std::string& full_backup);
  // Removes the file if it is still partial.
  ~ChangeFile();
  ChangeFile(const ChangeFile&) = delete;
  ChangeFile& operator=(const ChangeFile&) = delete;

  // Returns once the record is durable. After DataLoss, nothing may be appended any more. After
  // another error, such as a full disk, the file is as it was.
  absl::Status Append(const v1::ChangeRecord& record);
  // Ties the file to its complete full backup, and gives it its name.
  absl::Status Publish(const std::string& full_backup_sha256);

  const std::string& full_backup() const { return full_backup_; }
  int64_t series() const { return series_; }
  const v1::LogCursor& cursor() const { return cursor_; }  // after the last durable page

 private:
  ChangeFile(std::string full_backup, bool partial)
      : full_backup_(std::move(full_backup)), partial_(partial) {}

  std::string path() const;
  absl::Status Open(int flags);
  absl::Status ReadToEnd();
  void Note(const v1::ChangeRecord& record);
  absl::Status SystemError(absl::StatusCode code, const char* action) const;

  const std::string full_backup_;
  bool partial_;
  OwnedFd file_;
  uint64_t size_ = 0;
  int64_t series_ = 0;
  v1::LogCursor cursor_;
};

}  // namespace keelson::kvctl
