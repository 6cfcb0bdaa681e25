// The one reader for input that a program keeps in memory. A wrong file, such as a backup or a
// device, is refused before it fills the memory. Pipes work as files do.
#pragma once

#include <cstddef>
#include <functional>
#include <iosfwd>
#include <string>

#include "absl/status/statusor.h"

namespace keelson {

// The limit for a file that a user names, and for the standard input.
inline constexpr size_t kMaxInputBytes = size_t{64} << 20;

// These functions return ResourceExhausted for more than `max_bytes`, NotFound for a missing file,
// and FailedPrecondition for other errors. The message has the cause, but not the file's name.
absl::StatusOr<std::string> ReadBounded(const std::string& path, size_t max_bytes);
absl::StatusOr<std::string> ReadBounded(int descriptor, size_t max_bytes);
absl::StatusOr<std::string> ReadBounded(std::istream& in, size_t max_bytes);

// As ReadBounded, with the file's name in the message.
absl::StatusOr<std::string> ReadInputFile(const std::string& path,
                                          size_t max_bytes = kMaxInputBytes);

// The same for text, however it was saved (text_file.h).
absl::StatusOr<std::string> ReadTextFile(const std::string& path);

// For input that can rightly exceed kMaxInputBytes. Once it does, `limit` gets the bytes so far,
// and returns the limit for the whole input.
using LargerLimit = std::function<size_t(const std::string& head)>;
absl::StatusOr<std::string> ReadBounded(std::istream& in, const LargerLimit& limit);

absl::Status InputTooLarge(size_t max_bytes);

// As std::getline, but a line above kMaxInputBytes fails, and sets the stream's badbit.
bool ReadBoundedLine(std::istream& in, std::string* line);

}  // namespace keelson
