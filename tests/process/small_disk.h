// A small tmpfs that a test can fill. Mounting it needs root.
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "tests/harness/temp_dir.h"

namespace keelson::testing {

// Seen by this process and its children alone, and gone with them.
class SmallDisk {
 public:
  explicit SmallDisk(int megabytes) : path_(dir_.path() + "/disk") {
    if (unshare(CLONE_NEWNS) != 0 ||
        mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
        mkdir(path_.c_str(), 0700) != 0 ||
        mount("tmpfs", path_.c_str(), "tmpfs", 0, absl::StrCat("size=", megabytes, "m").c_str()) !=
            0) {
      why_not_ = std::generic_category().message(errno);
    }
  }
  ~SmallDisk() { umount2(path_.c_str(), MNT_DETACH); }

  const std::string& why_not() const { return why_not_; }  // empty: it is there
  const std::string& path() const { return path_; }
  const std::string& log_path() const { return log_path_; }

  uint64_t FreeBytes() const {
    struct statvfs info {};
    return statvfs(path_.c_str(), &info) == 0 ? uint64_t{info.f_bavail} * info.f_frsize : 0;
  }
  // Takes all that is free.
  void Fill() {
    const int fd = open(Ballast().c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0600);
    ASSERT_GE(fd, 0);
    struct stat info {};
    ASSERT_EQ(fstat(fd, &info), 0);
    // In smaller pieces where the member takes some of it at the same time.
    for (auto piece = static_cast<off_t>(FreeBytes()); piece > 0;) {
      if (posix_fallocate(fd, info.st_size, piece) == 0) {
        info.st_size += piece;
        piece = static_cast<off_t>(FreeBytes());
      } else {
        piece /= 2;
      }
    }
    close(fd);
  }
  void Empty() { ASSERT_EQ(unlink(Ballast().c_str()), 0); }

 private:
  std::string Ballast() const { return path_ + "/ballast"; }

  TempDir dir_;
  std::string path_;
  std::string log_path_ = dir_.path() + "/log";
  std::string why_not_;
};

}  // namespace keelson::testing
