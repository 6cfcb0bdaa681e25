#include "base/bounded_read.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <istream>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/owned_fd.h"
#include "base/text_file.h"
#include "base/try.h"

namespace keelson {
namespace {

absl::Status ErrorOfRead(int error) {
  const std::string text = std::generic_category().message(error);
  return error == ENOENT ? absl::NotFoundError(text) : absl::FailedPreconditionError(text);
}

// Fills a buffer, and returns the number of bytes. That is less than its size only at the end.
using FillBuffer = absl::FunctionRef<absl::StatusOr<size_t>(std::string&)>;

// The blocks are freed while they are joined: a string that grows would need twice the memory.
absl::StatusOr<std::string> ReadBlocks(FillBuffer fill, size_t max_bytes, std::string bytes) {
  std::vector<std::string> blocks;
  size_t total = bytes.size();
  for (bool full = true; full && total <= max_bytes;) {
    std::string& block = blocks.emplace_back(std::clamp<size_t>(total, 16 << 10, 1 << 20), '\0');
    KEELSON_TRY_VALUE(count, fill(block));
    full = count == block.size();
    block.resize(count);
    total += count;
  }
  bytes.reserve(total);
  for (std::string& block : blocks) {
    bytes += block;
    std::string().swap(block);
  }
  return bytes;
}

absl::StatusOr<std::string> ReadUntilAbove(std::istream& in, size_t max_bytes,
                                           std::string head = {}) {
  const auto fill = [&in](std::string& buffer) -> absl::StatusOr<size_t> {
    in.read(buffer.data(), std::ssize(buffer));
    if (in.bad()) return absl::FailedPreconditionError("the input could not be read");
    return static_cast<size_t>(in.gcount());
  };
  return ReadBlocks(fill, max_bytes, std::move(head));
}

absl::StatusOr<std::string> WithinLimit(absl::StatusOr<std::string> bytes, size_t max_bytes) {
  if (bytes.ok() && bytes->size() > max_bytes) return InputTooLarge(max_bytes);
  return bytes;
}

absl::StatusOr<std::string> WithFileName(absl::StatusOr<std::string> bytes,
                                         const std::string& path) {
  if (bytes.ok()) return bytes;
  return absl::Status(bytes.status().code(),
                      absl::StrCat("can't read ", path, ": ", bytes.status().message()));
}

}  // namespace

absl::Status InputTooLarge(size_t max_bytes) {
  const std::string limit = max_bytes % (1 << 20) == 0 ? absl::StrCat(max_bytes >> 20, " MiB")
                                                       : absl::StrCat(max_bytes, " bytes");
  return absl::ResourceExhaustedError(
      absl::StrCat("the input is larger than ", limit, "; check that it is the right file"));
}

absl::StatusOr<std::string> ReadBounded(const std::string& path, size_t max_bytes) {
  const OwnedFd file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file.ok()) return ErrorOfRead(errno);
  return ReadBounded(file.get(), max_bytes);
}

absl::StatusOr<std::string> ReadBounded(int descriptor, size_t max_bytes) {
  struct stat about = {};
  if (fstat(descriptor, &about) != 0) return ErrorOfRead(errno);
  if (S_ISREG(about.st_mode) && std::cmp_greater(about.st_size, max_bytes))
    return InputTooLarge(max_bytes);
  const auto fill = [descriptor](std::string& buffer) -> absl::StatusOr<size_t> {
    size_t filled = 0;
    while (filled < buffer.size()) {
      const ssize_t count = read(descriptor, buffer.data() + filled, buffer.size() - filled);
      if (count == 0) break;
      if (count < 0 && errno != EINTR) return ErrorOfRead(errno);
      if (count > 0) filled += static_cast<size_t>(count);
    }
    return filled;
  };
  return WithinLimit(ReadBlocks(fill, max_bytes, {}), max_bytes);
}

absl::StatusOr<std::string> ReadBounded(std::istream& in, size_t max_bytes) {
  return WithinLimit(ReadUntilAbove(in, max_bytes), max_bytes);
}

absl::StatusOr<std::string> ReadInputFile(const std::string& path, size_t max_bytes) {
  return WithFileName(ReadBounded(path, max_bytes), path);
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path) {
  KEELSON_TRY_VALUE(bytes, ReadInputFile(path));
  return WithFileName(TextOfFile(std::move(bytes)), path);
}

absl::StatusOr<std::string> ReadBounded(std::istream& in, const LargerLimit& limit) {
  KEELSON_TRY_VALUE(head, ReadUntilAbove(in, kMaxInputBytes));
  if (head.size() <= kMaxInputBytes) return head;
  const size_t max_bytes = std::max(kMaxInputBytes, limit(head));
  return WithinLimit(ReadUntilAbove(in, max_bytes, std::move(head)), max_bytes);
}

bool ReadBoundedLine(std::istream& in, std::string* line) {
  line->clear();
  const std::istream::sentry ready(in, true);
  if (!ready) return false;
  while (line->size() <= kMaxInputBytes) {
    const int next = in.rdbuf()->sbumpc();
    if (next == '\n') return true;
    if (next == std::istream::traits_type::eof()) {
      in.setstate(std::ios::eofbit);
      return !line->empty();
    }
    line->push_back(static_cast<char>(next));
  }
  in.setstate(std::ios::badbit);
  return false;
}

}  // namespace keelson
