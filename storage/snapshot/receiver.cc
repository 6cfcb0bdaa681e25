#include "storage/snapshot/receiver.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/try.h"
#include "storage/snapshot/file_checksum.h"
#include "storage/snapshot/install.h"

namespace keelson::storage {
namespace {

// Besides the snapshot itself there must be room for what the store writes meanwhile.
constexpr uint64_t kSpareBytes = 8 << 20;

}  // namespace

SnapshotReceiver::SnapshotReceiver(FileSystem* fs, std::string root, SnapshotManifest manifest)
    : fs_(fs), root_(std::move(root)), manifest_(std::move(manifest)) {}

SnapshotReceiver::~SnapshotReceiver() = default;

absl::StatusOr<std::unique_ptr<SnapshotReceiver>> SnapshotReceiver::Begin(FileSystem* fs,
                                                                          const std::string& root,
                                                                          SnapshotManifest manifest,
                                                                          uint64_t sync_bytes) {
  std::unique_ptr<SnapshotReceiver> receiver(new SnapshotReceiver(fs, root, std::move(manifest)));
  receiver->sync_bytes_ = sync_bytes;
  absl::Status status = receiver->Prepare();
  if (!status.ok()) return status;
  return receiver;
}

std::string SnapshotReceiver::PathOf(const SnapshotFile& file) const {
  return JoinPath(IncomingDir(root_), file.name);
}

absl::Status SnapshotReceiver::Prepare() {
  const std::string dir = IncomingDir(root_);
  const std::string manifest_path = JoinPath(dir, kManifestName);
  const std::string encoded = EncodeManifest(manifest_);
  absl::StatusOr<std::string> staged = ReadFile(*fs_, manifest_path, kMaxManifestBytes);
  if (!staged.ok() && !absl::IsNotFound(staged.status())) return staged.status();
  if (staged.ok() && *staged == encoded) return Resume();
  const auto earlier = DecodeManifest(staged.value_or(""));
  KEELSON_TRY_VALUE(kept, KeepCommonFiles(earlier.value_or(SnapshotManifest())));
  if (kept == 0) KEELSON_TRY(fs_->RemoveAll(dir));
  absl::StatusOr<uint64_t> free = fs_->FreeBytes(root_);
  if (!free.ok()) return free.status();
  if (*free + kept < manifest_.total_bytes() + kSpareBytes) {
    return absl::ResourceExhaustedError(
        absl::StrCat("a snapshot of ", manifest_.total_bytes(), " bytes does not fit into ", root_,
                     " with ", *free, " bytes free; it needs ",
                     manifest_.total_bytes() + kSpareBytes, " bytes, so free or add disk space"));
  }
  KEELSON_TRY(fs_->CreateDirectories(dir));
  KEELSON_TRY(WriteFileDurably(*fs_, manifest_path, encoded));
  return Resume();
}

// Table files never change, so two checkpoints of one store share most of them. Returns the bytes
// that stay.
absl::StatusOr<uint64_t> SnapshotReceiver::KeepCommonFiles(const SnapshotManifest& staged) {
  uint64_t kept = 0;
  for (const SnapshotFile& info : staged.files) {
    if (std::ranges::find(manifest_.files, info) == manifest_.files.end()) {
      KEELSON_TRY(fs_->RemoveAll(PathOf(info)));
    } else if (const auto file = fs_->Open(PathOf(info), OpenMode::kReadOnly); file.ok()) {
      kept += (*file)->Size().value_or(0);
    }
  }
  return kept;
}

// The bytes of an incomplete file are verified when its last one arrives.
absl::Status SnapshotReceiver::Resume() {
  for (; next_.file < manifest_.files.size(); ++next_.file) {
    const SnapshotFile& file = manifest_.files[next_.file];
    absl::StatusOr<FileSum> sum = SumFile(fs_, PathOf(file));
    if (absl::IsNotFound(sum.status())) break;
    if (!sum.ok()) return sum.status();
    if (sum->size < file.size) {
      KEELSON_TRY_VALUE(incomplete, fs_->Open(PathOf(file), OpenMode::kReadWrite));
      file_ = std::move(incomplete);
      next_.offset = sum->size;
      crc_ = sum->crc32c;
      return absl::OkStatus();
    }
    if (sum->size != file.size || sum->crc32c != file.crc32c) break;
  }
  return OpenNextFile();
}

// Empty files have no chunk of their own.
absl::Status SnapshotReceiver::OpenNextFile() {
  crc_ = 0;
  for (; !complete(); ++next_.file) {
    const SnapshotFile& info = manifest_.files[next_.file];
    auto file = fs_->Open(PathOf(info), OpenMode::kCreateOrTruncate);
    if (!file.ok()) return file.status();
    file_ = *std::move(file);
    if (info.size > 0) return absl::OkStatus();
  }
  file_ = nullptr;
  return absl::OkStatus();
}

absl::Status SnapshotReceiver::Write(SnapshotPosition at, std::string_view bytes) {
  if (complete() || at != next_) {
    return absl::InvalidArgumentError(absl::StrCat("snapshot chunk for file ", at.file, " byte ",
                                                   at.offset, ", expected file ", next_.file,
                                                   " byte ", next_.offset));
  }
  const SnapshotFile& info = manifest_.files[next_.file];
  if (bytes.size() > info.size - next_.offset) {
    return absl::InvalidArgumentError(
        absl::StrCat("snapshot chunk goes beyond the end of ", info.name));
  }
  KEELSON_CHECK(file_ != nullptr, "the file that comes next is open");
  if (absl::Status status = Append(bytes); !status.ok()) {
    // No later transfer may resume this file, because that would retry a failed sync.
    fs_->RemoveAll(PathOf(info)).IgnoreError();
    return status;
  }
  return next_.offset == info.size ? FinishFile() : absl::OkStatus();
}

absl::Status SnapshotReceiver::Append(std::string_view bytes) {
  const uint64_t offset = next_.offset;
  KEELSON_TRY(file_->WriteAt(offset, bytes));
  crc_ = Crc32c(bytes, crc_);
  next_.offset += bytes.size();
  const bool is_due = offset / sync_bytes_ != next_.offset / sync_bytes_;
  return is_due ? file_->DataSync() : absl::OkStatus();
}

absl::Status SnapshotReceiver::FinishFile() {
  const SnapshotFile& info = manifest_.files[next_.file];
  if (crc_ != info.crc32c) {
    next_.offset = 0;
    absl::Status status = OpenNextFile();
    if (!status.ok()) return status;
    return absl::DataLossError(absl::StrCat("received file ", info.name, " ", kChecksumText));
  }
  ++next_.file;
  next_.offset = 0;
  return OpenNextFile();
}

}  // namespace keelson::storage
