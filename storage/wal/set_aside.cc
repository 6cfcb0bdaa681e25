#include "storage/wal/set_aside.h"

#include <memory>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/bytes.h"
#include "base/crc32c.h"

namespace keelson::storage {
namespace {

// Older versions take the file for a segment of a later format, and refuse to start without the
// promise that it holds.
constexpr uint32_t kSetAsideVersion = 2;
// A version that reads only the former would follow a leader of a term that the member has left.
constexpr uint32_t kLostEndVersion = 3;
constexpr size_t kPromiseOffset = 64;
constexpr size_t kCauseOffset = 88;
constexpr size_t kCauseBytes = kSegmentChecksumOffset - kCauseOffset - 1;
constexpr auto kUnknownType = static_cast<raft::EntryType>(0xff);

std::string SetAsidePath(const std::string& dir) { return JoinPath(dir, SegmentFileName(0)); }

void DecodeSetAsideEntries(std::string_view bytes, SetAside* aside) {
  for (size_t at = kAreaOffset; at + kEntryHeadBytes <= bytes.size();) {
    const auto head = DecodeEntryHead(bytes.substr(at, kEntryHeadBytes), {0, 1, at});
    if (!head) return;
    const std::string_view payload = bytes.substr(at + kEntryHeadBytes, head->payload_bytes);
    SalvagedEntry& found = aside->entries.emplace_back();
    found.entry = {head->id.term, head->id.index, head->type, head->content_checksum};
    found.has_head = head->type != kUnknownType;
    found.intact = found.has_head &&
                   raft::ContentChecksum(head->id, head->type, payload) == head->content_checksum;
    if (found.intact) found.entry.payload = std::make_shared<const std::string>(payload);
    at += head->record_bytes();
  }
}

}  // namespace

SalvagedEntry* SetAside::Find(raft::Index index) {
  if (entries.empty() || index < entries.front().entry.index) return nullptr;
  const uint64_t position = index - entries.front().entry.index;
  return position < entries.size() ? &entries[position] : nullptr;
}

absl::Status WriteSetAside(FileSystem& fs, const std::string& dir, WalIdentity identity,
                           const SetAside& aside) {
  const uint32_t version = aside.promised == kUnknownEnd ? kLostEndVersion : kSetAsideVersion;
  std::string bytes = EncodeHeaderPage({.version = version, .identity = identity});
  for (const uint64_t copy : kSegmentHeaderCopies) {
    char* const out = bytes.data() + copy;
    PutLittle(aside.promised.term.value(), out + kPromiseOffset);
    PutLittle(aside.promised.index.value(), out + kPromiseOffset + 8);
    PutLittle(aside.commit.value(), out + kPromiseOffset + 16);
    aside.cause.copy(out + kCauseOffset, kCauseBytes);
    PutLittle(Crc32c(std::string_view(out, kSegmentChecksumOffset)), out + kSegmentChecksumOffset);
  }
  for (const SalvagedEntry& kept : aside.entries) {
    const raft::Entry& entry = kept.entry;
    AppendEntryHead({entry.id(), kept.has_head ? entry.type : kUnknownType,
                     static_cast<uint32_t>(entry.bytes().size()), entry.checksum},
                    {0, 1, bytes.size()}, &bytes);
    bytes.append(entry.bytes());
  }
  return WriteFileDurably(fs, SetAsidePath(dir), bytes);
}

absl::StatusOr<std::optional<SetAside>> ReadSetAside(FileSystem& fs, const std::string& dir,
                                                     WalIdentity identity) {
  const auto bytes = ReadFile(fs, SetAsidePath(dir), kMaxGroupBytes);
  if (absl::IsNotFound(bytes.status())) return std::optional<SetAside>();
  if (!bytes.ok()) return bytes.status();
  for (const uint64_t copy : kSegmentHeaderCopies) {
    if (bytes->size() < kAreaOffset) break;
    const char* const in = bytes->data() + copy;
    const auto header = DecodeSegmentHeader({in, kSegmentHeaderBytes});
    if (!header || header->identity != identity) continue;
    if (header->version != kSetAsideVersion && header->version != kLostEndVersion) continue;
    SetAside aside;
    aside.promised = {raft::Term(GetLittle<uint64_t>(in + kPromiseOffset)),
                      raft::Index(GetLittle<uint64_t>(in + kPromiseOffset + 8))};
    aside.commit = raft::Index(GetLittle<uint64_t>(in + kPromiseOffset + 16));
    const std::string_view cause(in + kCauseOffset, kCauseBytes);
    aside.cause = cause.substr(0, cause.find('\0'));
    DecodeSetAsideEntries(*bytes, &aside);
    return std::optional(std::move(aside));
  }
  return absl::DataLossError(absl::StrCat(
      "'", SetAsidePath(dir), "' at offset 0: the record of an unfinished log repair is damaged; ",
      "keep a copy of the data directory, and replace this member (kvctl member replace), or "
      "restore a backup if no other member is left"));
}

absl::Status RemoveSetAside(FileSystem& fs, const std::string& dir) {
  const absl::Status status = fs.Remove(SetAsidePath(dir));
  return status.ok() ? fs.SyncDirectory(dir) : status;
}

}  // namespace keelson::storage
