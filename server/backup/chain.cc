#include "server/backup/chain.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/record_file.h"
#include "proto/keelson/backup_files.h"
#include "raft/entry.h"
#include "server/etcd/etcd_backup.h"
#include "server/node/cluster_clock.h"
#include "storage/snapshot/archive.h"

namespace keelson::server {
namespace {

constexpr size_t kSha256Bytes = 32;
// A follower that runs writes a mark at least once a second.
constexpr absl::Duration kMaxMarkAge = absl::Seconds(2);

absl::StatusOr<std::string> ReadBytesAt(const storage::File& file, uint64_t offset, size_t size) {
  const auto file_size = file.Size();
  if (!file_size.ok()) return file_size.status();
  std::string bytes(std::min<uint64_t>(size, *file_size - std::min(offset, *file_size)), '\0');
  const auto read = file.ReadAt(offset, bytes.size(), bytes.data());
  if (!read.ok()) return read.status();
  bytes.resize(*read);
  return bytes;
}

// Takes the records of one change file in order.
class ChainScanner {
 public:
  ChainScanner(Chain* chain, absl::Time time) : chain_(*chain), time_(time) {}

  absl::Status Add(const v1::ChangeRecord& record) {
    if (record.has_head() == chain_.series.has_value()) {
      return absl::DataLossError("the file does not begin with exactly one head");
    }
    if (record.has_head()) return AddHead(record.head());
    if (record.has_page()) return AddPage(record.page());
    if (record.has_full_backup_sha256()) sha256_ = record.full_backup_sha256();
    const uint64_t hashed = record.hash().index();
    if (record.has_hash() && hashed >= chain_.base.index.value() && hashed <= chain_.last_index) {
      chain_.hash = record.hash();
    }
    return absl::OkStatus();
  }

  const std::string& sha256() const { return sha256_; }

 private:
  absl::Status AddHead(const v1::ChangeFileHead& head) {
    if (head.format() != backup_files::kChangeFileFormat) {
      return absl::FailedPreconditionError(
          absl::StrCat("the file has format ", head.format(), "; restore it with a newer kvd"));
    }
    chain_.series = head.series();
    index_ = head.start().last().index();
    if (index_ <= chain_.base.index.value()) return absl::OkStatus();
    return absl::DataLossError("the changes begin after the end of the full backup");
  }

  absl::Status AddPage(const v1::LogPage& page) {
    const absl::Time page_time = absl::FromUnixMillis(page.time_ms());
    for (const v1::BackupEntry& entry : page.entries()) {
      if (entry.index() != ++index_) {
        return absl::DataLossError(absl::StrCat("entry ", index_, " is missing"));
      }
      if (index_ == chain_.base.index.value() && entry.term() != chain_.base.term.value()) {
        return absl::DataLossError("the changes are from another history than the full backup");
      }
      if (index_ > chain_.base.index.value() && !passed_time_) NoteTime(entry, page_time);
    }
    chain_.last_index = std::max(chain_.last_index, index_);
    if (index_ < chain_.base.index.value() || page.revision() == 0) return absl::OkStatus();
    chain_.last = {index_, page.revision(), page_time};
    if (!chain_.first) chain_.first = chain_.last;
    return absl::OkStatus();
  }

  // If the clock was set back, the first pass through the time counts, as it does in the store. A
  // request without a time was appended between the last mark and its own page.
  void NoteTime(const v1::BackupEntry& entry, absl::Time page_time) {
    if (entry.type() == static_cast<uint32_t>(raft::EntryType::kNormal)) {
      const int64_t time_ms = DecodeEntryTime(entry.payload());
      passed_time_ = (time_ms != 0 ? absl::FromUnixMillis(time_ms) : page_time) > time_;
      chain_.time_is_unknown =
          passed_time_ && time_ms == 0 && (!chain_.last || time_ - chain_.last->time > kMaxMarkAge);
    }
    if (!passed_time_) chain_.index_at_time = index_;
  }

  Chain& chain_;
  const absl::Time time_;
  uint64_t index_ = 0;  // of the last entry so far
  bool passed_time_ = false;
  std::string sha256_;
};

absl::StatusOr<std::string> ReadArchiveChecksum(storage::FileSystem& fs, const std::string& path,
                                                uint64_t file_bytes) {
  const auto file = fs.Open(path, storage::OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  return ReadBytesAt(**file, file_bytes - kSha256Bytes, kSha256Bytes);
}

}  // namespace

absl::Status ReadChanges(storage::FileSystem& fs, const std::string& path,
                         const ChangeVisitor& visit) {
  const auto file = fs.Open(path, storage::OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  RecordFileReader reader(
      [&file](uint64_t offset, size_t size) { return ReadBytesAt(**file, offset, size); });
  const auto named = [&path](const absl::Status& status) {
    return absl::Status(status.code(), absl::StrCat(path, ": ", status.message()));
  };
  while (true) {
    const auto bytes = reader.Next();
    if (!bytes.ok()) return named(bytes.status());
    if (!bytes->has_value()) return absl::OkStatus();
    v1::ChangeRecord record;
    if (!record.ParseFromString(**bytes)) {
      return named(absl::DataLossError("a record cannot be decoded"));
    }
    const auto go_on = visit(record);
    if (!go_on.ok()) return named(go_on.status());
    if (!*go_on) return absl::OkStatus();
  }
}

absl::StatusOr<Chain> ScanChain(storage::FileSystem& fs, const std::string& path, absl::Time time) {
  if (EtcdBackup::IsOne(fs, path)) return Chain{.path = path, .is_etcd_file = true};
  const auto archive = storage::ArchiveReader::Open(&fs, path);
  if (!archive.ok()) return archive.status();
  const storage::ArchiveFacts& facts = (*archive)->facts();
  if (!facts.has_checksum) return absl::DataLossError(path + " is cut short");
  Chain full{.path = path,
             .base = facts.manifest.id,
             .base_revision = facts.manifest.revision,
             .last_index = facts.manifest.id.index.value(),
             .index_at_time = facts.manifest.id.index.value()};
  Chain chain = full;
  ChainScanner scanner(&chain, time);
  const std::string changes = path + backup_files::kChangesSuffix;
  chain.damage = ReadChanges(fs, changes, [&scanner](const auto& record) -> absl::StatusOr<bool> {
    if (auto status = scanner.Add(record); !status.ok()) return status;
    return true;
  });
  if (absl::IsNotFound(chain.damage)) return full;
  const auto sha256 = ReadArchiveChecksum(fs, path, facts.file_bytes);
  if (!sha256.ok()) return sha256.status();
  if (scanner.sha256() == *sha256) return chain;
  // Nothing shows that the changes belong to this full backup.
  const absl::Status damage = chain.damage;
  chain = full;
  chain.damage = damage;
  chain.damage.Update(absl::DataLossError(
      absl::StrCat(changes, " is cut short, or belongs to another full backup")));
  return chain;
}

}  // namespace keelson::server
