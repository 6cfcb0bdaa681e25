#include "storage/snapshot/checkpoint.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/try.h"
#include "storage/mvcc/verify_files.h"
#include "storage/snapshot/file_checksum.h"
#include "storage/snapshot/install.h"

namespace keelson::storage {
namespace {

class CheckpointJobImpl : public CheckpointJob {
 public:
  CheckpointJobImpl(std::unique_ptr<BackgroundJob> links, FileSystem* fs, std::string parent,
                    std::string dir)
      : links_(std::move(links)), fs_(fs), parent_(std::move(parent)), dir_(std::move(dir)) {}
  const char* name() const override { return "checkpoint"; }

  absl::Status Run() override { return Step(UINT64_MAX); }

  absl::Status Step(uint64_t bytes) override {
    absl::Status status = links_ != nullptr ? Begin() : absl::OkStatus();
    if (status.ok()) status = DescribeTables(bytes);
    if (!status.ok()) fs_->RemoveAll(dir_).IgnoreError();
    return status;
  }

  std::shared_ptr<const Checkpoint> checkpoint() const override { return checkpoint_; }

 private:
  absl::Status Begin() {
    KEELSON_TRY(fs_->CreateDirectories(parent_));
    KEELSON_TRY(std::exchange(links_, nullptr)->Run());
    // The identity comes from the files themselves, never from what the store remembers.
    KEELSON_TRY_VALUE(summary, ReadStoreSummary(fs_, dir_));
    manifest_.id = summary.applied;
    manifest_.revision = summary.revision;
    manifest_.configuration = summary.configuration;
    keys_ = summary.keys;
    KEELSON_TRY_VALUE(names, fs_->List(dir_));
    for (const std::string& name : names) {
      if (!name.ends_with(".sst")) KEELSON_TRY(AddToManifest(name));
    }
    if (manifest_.files.empty()) return absl::DataLossError(absl::StrCat(dir_, " is empty"));
    KEELSON_TRY_VALUE(tables, OpenTableChecks(fs_, dir_));
    tables_ = std::move(tables);
    return absl::OkStatus();
  }

  // A sum would certify damaged bytes, too. A file is verified after its sum, so a bit that flips
  // later no longer matches the manifest. The second read finds the file in the page cache.
  absl::Status DescribeTables(uint64_t bytes) {
    for (uint64_t read = 0; !tables_.empty(); read += manifest_.files.back().size) {
      if (read >= bytes) return absl::OkStatus();
      const auto table = tables_.extract(tables_.begin());
      KEELSON_TRY(AddToManifest(table.key()));
      KEELSON_TRY(table.mapped()());
    }
    std::ranges::sort(manifest_.files, {}, &SnapshotFile::name);
    checkpoint_ = std::make_shared<Checkpoint>(fs_, dir_, std::move(manifest_), keys_);
    return absl::OkStatus();
  }

  absl::Status AddToManifest(const std::string& name) {
    KEELSON_TRY_VALUE(sum, SumFile(fs_, JoinPath(dir_, name)));
    manifest_.files.push_back({name, sum.size, sum.crc32c});
    return absl::OkStatus();
  }

  std::unique_ptr<BackgroundJob> links_;  // null after the first step
  FileSystem* const fs_;
  const std::string parent_;
  const std::string dir_;
  SnapshotManifest manifest_;
  int64_t keys_ = 0;
  TableChecks tables_;  // those that are not in the manifest yet
  std::shared_ptr<const Checkpoint> checkpoint_;
};

}  // namespace

Checkpoint::Checkpoint(FileSystem* fs, std::string dir, SnapshotManifest manifest, int64_t keys)
    : fs_(fs), dir_(std::move(dir)), manifest_(std::move(manifest)), keys_(keys) {
  KEELSON_CHECK(fs != nullptr, "a checkpoint lies on a disk");
}

// What can't be removed now is removed by OpenCurrent.
Checkpoint::~Checkpoint() { fs_->RemoveAll(dir_).IgnoreError(); }

absl::StatusOr<Checkpoint::Chunk> Checkpoint::Read(SnapshotPosition at, size_t max_bytes) const {
  KEELSON_CHECK(max_bytes > 0, "a chunk has room");
  const size_t files = manifest_.files.size();
  const bool at_end = at.file == files && at.offset == 0;
  if (!at_end && (at.file >= files || at.offset > manifest_.files[at.file].size)) {
    return absl::InvalidArgumentError(
        absl::StrCat("snapshot ", dir_, " has no byte ", at.offset, " in file ", at.file));
  }
  Chunk chunk{at, "", at};
  if (at_end) return chunk;
  const SnapshotFile& info = manifest_.files[at.file];
  const std::string path = JoinPath(dir_, info.name);
  chunk.bytes.resize(std::min<uint64_t>(max_bytes, info.size - at.offset));
  absl::StatusOr<std::unique_ptr<File>> file = fs_->Open(path, OpenMode::kReadOnly);
  if (!file.ok()) return file.status();
  absl::StatusOr<size_t> got = (*file)->ReadAt(at.offset, chunk.bytes.size(), chunk.bytes.data());
  if (!got.ok()) return got.status();
  if (*got != chunk.bytes.size()) {
    return absl::DataLossError(absl::StrCat(path, " is shorter than when it was linked"));
  }
  chunk.next.offset += *got;
  if (chunk.next.offset == info.size) chunk.next = {at.file + 1, 0};
  return chunk;
}

std::unique_ptr<CheckpointJob> StartCheckpoint(MvccStore& store, FileSystem* fs,
                                               const std::string& root, uint64_t number) {
  const std::string parent = OutgoingDir(root);
  std::string dir = JoinPath(parent, absl::StrCat(number));
  std::unique_ptr<BackgroundJob> links = store.StartCheckpoint(dir);
  return std::make_unique<CheckpointJobImpl>(std::move(links), fs, parent, std::move(dir));
}

}  // namespace keelson::storage
