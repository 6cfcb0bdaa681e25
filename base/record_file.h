// The framing of a file to which checksummed records are appended, each followed by a sync.
//
//   record: payload bytes (4) | CRC-32C of the payload (4) | CRC-32C of the head (4) | payload
//
// Integers are little endian. The checksum of the head covers its first 8 bytes and then the
// record's offset (8), so a record is valid at its own position only.
//
//   what follows the last valid record          result
//   nothing                                     the end
//   a part of a record, or only zeros           the end; an append was interrupted
//   anything else                               DataLoss
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"

namespace keelson {

// Returns the bytes to append to a file of `offset` bytes. REQUIRES: `payload` is below 4 GiB.
std::string FrameRecord(uint64_t offset, std::string_view payload);

// Reads the records in order and holds one at a time. One thread at a time.
class RecordFileReader {
 public:
  // Returns `size` bytes from `offset` on, or fewer at the end of the file.
  using ReadAt = std::function<absl::StatusOr<std::string>(uint64_t offset, size_t size)>;

  explicit RecordFileReader(ReadAt read) : read_(std::move(read)) {}

  // Returns the next payload, or nullopt at the end. DataLoss names the offset of the damage.
  absl::StatusOr<std::optional<std::string>> Next();

  // The end of the last valid record. A writer truncates the file to it before it appends.
  uint64_t offset() const { return offset_; }

 private:
  absl::StatusOr<std::optional<std::string>> EndIfOnlyZerosFollow() const;
  absl::Status Damaged() const;

  const ReadAt read_;
  uint64_t offset_ = 0;
};

}  // namespace keelson
