#include "kvctl/transfer/change_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/os.h"
#include "base/record_file.h"
#include "kvctl/transfer/save_file.h"
#include "proto/keelson/backup_files.h"

namespace keelson::kvctl {

absl::StatusOr<std::unique_ptr<ChangeFile>> ChangeFile::Create(const std::string& full_backup,
                                                               int64_t series,
                                                               const v1::LogCursor& start) {
  std::unique_ptr<ChangeFile> file(new ChangeFile(full_backup, /*partial=*/true));
  if (auto status = file->Open(O_CREAT | O_EXCL); !status.ok()) return status;
  v1::ChangeRecord record;
  record.mutable_head()->set_format(backup_files::kChangeFileFormat);
  record.mutable_head()->set_series(series);
  *record.mutable_head()->mutable_start() = start;
  if (auto status = file->Append(record); !status.ok()) return status;
  return file;
}

absl::StatusOr<std::unique_ptr<ChangeFile>> ChangeFile::Resume(const std::string& full_backup) {
  std::unique_ptr<ChangeFile> file(new ChangeFile(full_backup, /*partial=*/false));
  if (auto status = file->Open(0); !status.ok()) return status;
  if (auto status = file->ReadToEnd(); !status.ok()) {
    return absl::DataLossError(absl::StrCat(file->path(), ": ", status.message()));
  }
  const int fd = file->file_.get();
  if (ftruncate(fd, static_cast<off_t>(file->size_)) != 0 || !os::SyncData(fd)) {
    return file->SystemError(absl::StatusCode::kDataLoss, "truncate");
  }
  return file;
}

ChangeFile::~ChangeFile() {
  if (partial_ && file_.ok()) unlink(path().c_str());
}

std::string ChangeFile::path() const {
  return absl::StrCat(full_backup_, backup_files::kChangesSuffix, partial_ ? kPartSuffix : "");
}

absl::Status ChangeFile::Open(int flags) {
  const std::string name = path();
  file_ = OwnedFd(open(name.c_str(), flags | O_RDWR | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file_.ok()) {
    return SystemError(
        errno == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kFailedPrecondition,
        "open");
  }
  if (flock(file_.get(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat("another process is writing ", name));
}

absl::Status ChangeFile::ReadToEnd() {
  const off_t end = lseek(file_.get(), 0, SEEK_END);
  if (end < 0) return SystemError(absl::StatusCode::kDataLoss, "read");
  RecordFileReader reader([&](uint64_t offset, size_t size) -> absl::StatusOr<std::string> {
    const auto total = static_cast<uint64_t>(end);
    std::string bytes(std::min<uint64_t>(size, total - std::min(offset, total)), '\0');
    const ssize_t got = pread(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(offset));
    if (got == static_cast<ssize_t>(bytes.size())) return bytes;
    return SystemError(absl::StatusCode::kDataLoss, "read");
  });
  bool is_tied = false;
  auto bytes = reader.Next();
  for (; bytes.ok() && bytes->has_value(); bytes = reader.Next()) {
    v1::ChangeRecord record;
    if (!record.ParseFromString(**bytes) ||
        (size_ == 0 && record.head().format() != backup_files::kChangeFileFormat)) {
      return absl::DataLossError("this version of kvctl does not know the format");
    }
    is_tied = is_tied || record.has_full_backup_sha256();
    Note(record);
    size_ = reader.offset();
  }
  if (!bytes.ok() || is_tied) return bytes.status();
  return absl::DataLossError("the file is cut short");
}

void ChangeFile::Note(const v1::ChangeRecord& record) {
  if (record.has_head()) {
    series_ = record.head().series();
    cursor_ = record.head().start();
  }
  if (record.has_page()) cursor_ = record.page().next();
}

absl::Status ChangeFile::Append(const v1::ChangeRecord& record) {
  const std::string bytes = FrameRecord(size_, record.SerializeAsString());
  if (!file_.WriteAll(bytes)) {
    absl::Status status = SystemError(absl::StatusCode::kFailedPrecondition, "write");
    if (ftruncate(file_.get(), static_cast<off_t>(size_)) == 0) return status;
    return SystemError(absl::StatusCode::kDataLoss, "truncate");
  }
  if (!os::SyncData(file_.get())) return SystemError(absl::StatusCode::kDataLoss, "sync");
  size_ += bytes.size();
  Note(record);
  return absl::OkStatus();
}

absl::Status ChangeFile::Publish(const std::string& full_backup_sha256) {
  v1::ChangeRecord record;
  record.set_full_backup_sha256(full_backup_sha256);
  if (auto status = Append(record); !status.ok()) return status;
  const std::string name = full_backup_ + backup_files::kChangesSuffix;
  if (std::rename(path().c_str(), name.c_str()) != 0) {
    return SystemError(absl::StatusCode::kFailedPrecondition, "rename");
  }
  partial_ = false;
  const OwnedFd directory(
      open(std::filesystem::path(name).parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // EINVAL: the file system cannot sync directories.
  if (directory.ok() && (fsync(directory.get()) == 0 || errno == EINVAL)) return absl::OkStatus();
  return SystemError(absl::StatusCode::kDataLoss, "sync the directory of");
}

absl::Status ChangeFile::SystemError(absl::StatusCode code, const char* action) const {
  const std::string cause = std::generic_category().message(errno);
  return absl::Status(code, absl::StrCat("can't ", action, " ", path(), ": ", cause));
}

}  // namespace keelson::kvctl
