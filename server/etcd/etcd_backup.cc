#include "server/etcd/etcd_backup.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/sha256.h"
#include "google/protobuf/io/coded_stream.h"
#include "proto/etcd/kv.pb.h"
#include "server/etcd/etcd_keys.h"
#include "server/etcd/etcd_loader.h"

namespace keelson::server {
namespace etcd {

std::string ToRecord(const storage::KeyValueRef& pair) {
  mvccpb::KeyValue message;
  message.set_key(pair.key.data(), pair.key.size());
  message.set_create_revision(pair.create_revision);
  message.set_mod_revision(pair.mod_revision);
  message.set_version(pair.version);
  message.set_value(pair.value.data(), pair.value.size());
  message.set_lease(pair.lease);
  return message.SerializeAsString();
}

// Each field that is set takes one byte for its tag and a varint: its number, or its length.
uint64_t RecordBytes(const storage::KeyValueRef& pair) {
  uint64_t bytes = pair.key.size() + pair.value.size();
  for (const int64_t number : {std::ssize(pair.key), std::ssize(pair.value), pair.create_revision,
                               pair.mod_revision, pair.version, pair.lease}) {
    if (number == 0) continue;
    bytes +=
        1 + google::protobuf::io::CodedOutputStream::VarintSize64(static_cast<uint64_t>(number));
  }
  return bytes;
}

std::string BigEndian(uint64_t number) {
  std::string bytes;
  AppendBig(number, &bytes);
  return bytes;
}

uint64_t ReadBigEndian(std::string_view bytes) {
  return bytes.size() == sizeof(uint64_t) ? GetBig<uint64_t>(bytes.data()) : 0;
}

std::string ToKey(const RevisionKey& key) {
  return absl::StrCat(BigEndian(static_cast<uint64_t>(key.revision.main)), "_",
                      BigEndian(static_cast<uint64_t>(key.revision.sub)), key.deleted ? "t" : "");
}

std::optional<RevisionKey> ReadRevisionKey(std::string_view bytes) {
  constexpr size_t kBytes = 17;
  const bool deleted = bytes.size() == kBytes + 1 && bytes.back() == 't';
  if ((bytes.size() != kBytes && !deleted) || bytes[8] != '_') return std::nullopt;
  const auto main = static_cast<int64_t>(ReadBigEndian(bytes.substr(0, 8)));
  const auto sub = static_cast<int64_t>(ReadBigEndian(bytes.substr(9, 8)));
  if (main < 0 || sub < 0) return std::nullopt;
  return RevisionKey{{main, sub}, deleted};
}

}  // namespace etcd

namespace {

constexpr std::string_view kMagic = "\xed\xda\x0c\xed";
constexpr uint64_t kMagicAt = 16;  // behind the head of the first page
constexpr uint64_t kSector = 512;

}  // namespace

bool EtcdBackup::IsOne(storage::FileSystem& fs, const std::string& path) {
  const auto file = fs.Open(path, storage::OpenMode::kReadOnly);
  if (!file.ok()) return false;
  std::string magic(kMagic.size(), '\0');
  const auto got = (*file)->ReadAt(kMagicAt, magic.size(), magic.data());
  return got.ok() && *got == magic.size() && magic == kMagic;
}

absl::StatusOr<std::unique_ptr<EtcdBackup>> EtcdBackup::Open(storage::FileSystem& fs,
                                                             const std::string& path) {
  std::unique_ptr<EtcdBackup> backup(new EtcdBackup());
  auto file = fs.Open(path, storage::OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  const auto size = (*file)->Size();
  if (!size.ok()) return size.status();
  backup->file_bytes_ = *size;
  backup->file_ = *std::move(file);
  auto again = fs.Open(path, storage::OpenMode::kReadOnly);
  if (!again.ok()) return again.status();
  // The first pages name the transaction that was the last.
  std::string head(std::min<uint64_t>(*size, 8 << 10), '\0');
  const auto got = (*again)->ReadAt(0, head.size(), head.data());
  if (!got.ok()) return got.status();
  backup->mark_ = absl::StrCat(*size, " ", Crc32c(head));
  auto database = storage::OpenBolt(*std::move(again));
  if (!database.ok()) return database.status();
  backup->database_ = *std::move(database);
  // All files that Keelson writes have the same transaction. Verify and Load report any damage.
  const auto digest = backup->database_->Get(etcd::kExtras, etcd::kExtrasDigest);
  if (digest.ok() && digest->has_value()) absl::StrAppend(&backup->mark_, " ", Crc32c(**digest));
  return backup;
}

absl::Status EtcdBackup::Verify(const Progress& progress) const {
  constexpr uint64_t kPiece = 1 << 20;
  const std::string& path = file_->path();
  // A copy of the file of a running etcd, say.
  if (file_bytes_ % kSector != Sha256::kDigestBytes) {
    return absl::DataLossError(absl::StrCat(path, " has no checksum at its end"));
  }
  const uint64_t end = file_bytes_ - Sha256::kDigestBytes;
  Sha256 sha;
  std::string piece;
  for (uint64_t at = 0; at <= end; at += piece.size()) {
    piece.resize(at < end ? std::min(kPiece, end - at) : Sha256::kDigestBytes);
    const auto got = file_->ReadAt(at, piece.size(), piece.data());
    if (!got.ok()) return got.status();
    if (*got != piece.size()) return absl::DataLossError(absl::StrCat(path, " is cut short"));
    if (at == end) break;
    sha.Add(piece);
    if (progress) progress(at + piece.size(), end);
  }
  if (sha.Finish() == piece) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat(path, " is damaged: its content does not match its checksum"));
}

absl::StatusOr<EtcdBackupFacts> EtcdBackup::Read() const {
  const auto buckets = database_->Buckets();
  if (!buckets.ok()) return buckets.status();
  EtcdBackupFacts facts;
  std::set<std::string> keys;
  for (const std::string& bucket : *buckets) {
    facts.hash = Crc32c(bucket, facts.hash);
    const absl::Status status =
        database_->ForEach(bucket, [&](std::string_view key, std::string_view value) {
          facts.hash = Crc32c(value, Crc32c(key, facts.hash));
          if (bucket != etcd::kPairs) return absl::OkStatus();
          const auto at = etcd::ReadRevisionKey(key);
          mvccpb::KeyValue pair;
          if (!at || !pair.ParseFromArray(value.data(), static_cast<int>(value.size()))) {
            return absl::DataLossError(absl::StrCat(file_->path(), " is damaged"));
          }
          facts.revision = at->revision.main;
          if (at->deleted) {
            keys.erase(pair.key());
          } else if (!pair.key().empty()) {
            keys.insert(pair.key());
          }
          return absl::OkStatus();
        });
    if (!status.ok()) return status;
  }
  facts.keys = static_cast<int64_t>(keys.size());
  return facts;
}

absl::Status EtcdBackup::Load(storage::MvccStore& store, const Progress& progress) const {
  return EtcdLoader(*database_, store, progress).Run();
}

}  // namespace keelson::server
