#include "base/atomic_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace keelson {
namespace {

absl::Status FileError(const char* action, const std::string& path) {
  return absl::FailedPreconditionError(
      absl::StrCat("can't ", action, " ", path, ": ", std::generic_category().message(errno)));
}

absl::Status SyncDirectoryOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  const std::string name = slash == std::string::npos ? "." : path.substr(0, slash + 1);
  const OwnedFd directory(open(name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.ok()) return FileError("open the directory of", path);
  // EINVAL: the file system cannot sync directories, as some network file systems cannot.
  if (fsync(directory.get()) == 0 || errno == EINVAL) return absl::OkStatus();
  return FileError("sync the directory of", path);
}

}  // namespace

absl::StatusOr<std::unique_ptr<AtomicFile>> AtomicFile::Create(const std::string& path,
                                                               AtomicFileOptions options) {
  std::string temporary = path + options.temporary_suffix.value_or(".XXXXXX");
  KEELSON_CHECK(temporary != path, "the temporary file has a name of its own");
  OwnedFd file;
  if (options.temporary_suffix) {
    // A leftover is not reused: it may be a link, or have a wider mode.
    unlink(temporary.c_str());
    file = OwnedFd(open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  } else {
    file = OwnedFd(mkostemp(temporary.data(), O_CLOEXEC));
  }
  if (!file.ok()) return FileError("create", options.temporary_suffix ? temporary : path);
  return std::unique_ptr<AtomicFile>(
      new AtomicFile(path, std::move(temporary), std::move(file), std::move(options)));
}

AtomicFile::AtomicFile(std::string path, std::string temporary, OwnedFd file,
                       AtomicFileOptions options)
    : path_(std::move(path)),
      temporary_(std::move(temporary)),
      file_(std::move(file)),
      options_(std::move(options)) {}

AtomicFile::~AtomicFile() {
  if (!renamed_) unlink(temporary_.c_str());
}

absl::Status AtomicFile::Append(std::string_view bytes) {
  KEELSON_CHECK(!renamed_, "a committed file does not change");
  return file_.WriteAll(bytes) ? absl::OkStatus() : FileError("write", path_);
}

absl::Status AtomicFile::Commit() {
  KEELSON_CHECK(!renamed_, "a file is committed once");
  // The owner comes first, because a change of owner clears the set-user-ID bit.
  if (options_.owner && fchown(file_.get(), options_.owner->user, options_.owner->group) != 0) {
    return FileError("set the owner of", path_);
  }
  if (options_.mode && fchmod(file_.get(), *options_.mode) != 0) {
    return FileError("set the mode of", path_);
  }
  if (options_.durable && fsync(file_.get()) != 0) return FileError("sync", path_);
  if (std::rename(temporary_.c_str(), path_.c_str()) != 0) return FileError("replace", path_);
  renamed_ = true;
  return options_.durable ? SyncDirectoryOf(path_) : absl::OkStatus();
}

absl::Status WriteFileAtomically(const std::string& path, std::string_view content,
                                 AtomicFileOptions options) {
  const auto file = AtomicFile::Create(path, std::move(options));
  if (!file.ok()) return file.status();
  if (absl::Status status = (*file)->Append(content); !status.ok()) return status;
  return (*file)->Commit();
}

}  // namespace keelson
