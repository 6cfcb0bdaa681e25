#include "base/record_file.h"

#include "absl/strings/str_cat.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/crc32c.h"

namespace keelson {
namespace {

constexpr size_t kRecordHeadBytes = 12;
constexpr size_t kZeroScanBytes = 64 << 10;

uint32_t RecordHeadChecksum(std::string_view head, uint64_t offset) {
  std::string covered(head.substr(0, 8));
  AppendLittle(offset, &covered);
  return Crc32c(covered);
}

}  // namespace

std::string FrameRecord(uint64_t offset, std::string_view payload) {
  KEELSON_CHECK(payload.size() <= UINT32_MAX, "the length of a record fits into its head");
  std::string record;
  AppendLittle(static_cast<uint32_t>(payload.size()), &record);
  AppendLittle(Crc32c(payload), &record);
  AppendLittle(RecordHeadChecksum(record, offset), &record);
  return record.append(payload);
}

absl::StatusOr<std::optional<std::string>> RecordFileReader::Next() {
  const auto head = read_(offset_, kRecordHeadBytes);
  if (!head.ok()) return head.status();
  if (head->size() < kRecordHeadBytes) return std::nullopt;
  if (GetLittle<uint32_t>(head->data() + 8) != RecordHeadChecksum(*head, offset_)) {
    return EndIfOnlyZerosFollow();
  }
  const auto size = GetLittle<uint32_t>(head->data());
  auto payload = read_(offset_ + kRecordHeadBytes, size);
  if (!payload.ok()) return payload.status();
  if (payload->size() < size) return std::nullopt;
  if (Crc32c(*payload) != GetLittle<uint32_t>(head->data() + 4)) return Damaged();
  offset_ += kRecordHeadBytes + size;
  return *std::move(payload);
}

// After a power loss, a file may have its new size without the new bytes.
absl::StatusOr<std::optional<std::string>> RecordFileReader::EndIfOnlyZerosFollow() const {
  for (uint64_t at = offset_;; at += kZeroScanBytes) {
    const auto bytes = read_(at, kZeroScanBytes);
    if (!bytes.ok()) return bytes.status();
    if (bytes->find_first_not_of('\0') != std::string::npos) return Damaged();
    if (bytes->size() < kZeroScanBytes) return std::nullopt;
  }
}

absl::Status RecordFileReader::Damaged() const {
  return absl::DataLossError(absl::StrCat("the record at byte ", offset_, " is damaged"));
}

}  // namespace keelson
