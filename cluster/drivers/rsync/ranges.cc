#include "cluster/drivers/rsync/ranges.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/os.h"
#include "base/try.h"

namespace keelson::rsync {
namespace {

absl::Status CheckRangeLimits(const Ranges& ranges, Form form) {
  int64_t left = form == Form::kBytes ? kMaxReadBytes : kMaxSummedBytes;
  for (const Range& range : ranges) {
    if (ranges.size() > kMaxRanges || range.length < 0 || range.length > left || range.offset < 0 ||
        range.offset > INT64_MAX - range.length)
      return absl::InvalidArgumentError("the ranges exceed the limits of one call");
    left -= range.length;
  }
  return absl::OkStatus();
}

// Reads fewer than `wanted` bytes only at the end of the file. Returns -1 after an error.
int64_t ReadFully(const OwnedFd& file, char* buffer, int64_t wanted, int64_t offset) {
  int64_t filled = 0;
  while (filled < wanted) {
    const ssize_t got = os::Uninterrupted([&] {
      return pread(file.get(), buffer + filled, static_cast<size_t>(wanted - filled),
                   offset + filled);
    });
    if (got < 0) return -1;
    if (got == 0) break;
    filled += got;
  }
  return filled;
}

// Most blocks of a sparse file are zeros.
std::string ChecksumOfBlock(std::string_view block) {
  static constexpr char kZeros[kBlockBytes] = {};
  constexpr std::string_view kEmptyBlock(kZeros, sizeof kZeros);
  static const std::string of_zeros = ChecksumOf(kEmptyBlock);
  return block == kEmptyBlock ? of_zeros : ChecksumOf(block);
}

absl::Status ReadRange(const OwnedFd& file, const Range& range, Form form, std::string& result) {
  char buffer[16 * kBlockBytes];
  for (int64_t done = 0; done < range.length; done += std::ssize(buffer)) {
    const int64_t wanted = std::min<int64_t>(std::ssize(buffer), range.length - done);
    const int64_t got = ReadFully(file, buffer, wanted, range.offset + done);
    if (got < 0) return absl::ErrnoToStatus(errno, "can't read " + range.path);
    const std::string_view part(buffer, static_cast<size_t>(got));
    if (form == Form::kBytes) {
      result += part;
    } else {
      for (size_t at = 0; at < part.size(); at += kBlockBytes)
        result += ChecksumOfBlock(part.substr(at, kBlockBytes));
    }
    if (got < wanted) break;
  }
  return absl::OkStatus();
}

}  // namespace

std::string ChecksumOf(std::string_view bytes) {
  XXH128_canonical_t sum;
  static_assert(sizeof sum.digest == kChecksumBytes);
  XXH128_canonicalFromHash(&sum, XXH3_128bits(bytes.data(), bytes.size()));
  return {std::begin(sum.digest), std::end(sum.digest)};
}

absl::StatusOr<OwnedFd> OpenFileBelow(const std::string& root, const std::string& path, int flags) {
  const auto failure = [&](int error) {
    return absl::ErrnoToStatus(error == ENOTDIR ? ENOENT : error,
                               absl::StrCat("can't open ", root, "/", path));
  };
  // This way of opening has no effect on a device or a pipe.
  OwnedFd entry(open(root.c_str(), os::kPathOnly | O_CLOEXEC));
  if (!entry.ok()) return failure(errno);
  for (const absl::string_view name : absl::StrSplit(path, '/', absl::SkipEmpty())) {
    if (name == ".." || name.find('\0') != absl::string_view::npos) return failure(EINVAL);
    entry = OwnedFd(
        openat(entry.get(), std::string(name).c_str(), os::kPathOnly | O_NOFOLLOW | O_CLOEXEC));
    if (!entry.ok()) return failure(errno);
  }
  struct stat facts {};
  if (fstat(entry.get(), &facts) != 0) return failure(errno);
  if (!S_ISREG(facts.st_mode)) return failure(ENOENT);
  OwnedFd file = os::Reopen(entry.get(), flags);
  if (!file.ok()) return failure(errno);
  return file;
}

absl::StatusOr<std::vector<std::string>> ReadRanges(const std::string& root, const Ranges& ranges,
                                                    Form form) {
  KEELSON_TRY(CheckRangeLimits(ranges, form));
  std::vector<std::string> results(ranges.size());
  absl::StatusOr<OwnedFd> file;
  for (size_t i = 0; i < ranges.size(); ++i) {
    if (i == 0 || ranges[i].path != ranges[i - 1].path)
      file = OpenFileBelow(root, ranges[i].path, O_RDONLY);
    if (absl::IsNotFound(file.status())) continue;
    KEELSON_TRY(file.status());
    KEELSON_TRY(ReadRange(*file, ranges[i], form, results[i]));
  }
  return results;
}

}  // namespace keelson::rsync
