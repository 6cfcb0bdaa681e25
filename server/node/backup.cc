#include "server/node/backup.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/etcd/etcd_backup.h"
#include "storage/snapshot/archive.h"
#include "storage/snapshot/install.h"

namespace keelson::server {
namespace {

using storage::FileSystem;

class OwnBackup final : public Backup {
 public:
  OwnBackup(FileSystem& fs, std::unique_ptr<storage::ArchiveReader> archive)
      : fs_(fs), archive_(std::move(archive)) {}

  std::string mark() const override {
    // The cluster's id derives from this text, and all releases must agree on it.
    return absl::StrCat(archive_->facts().manifest.revision, " 1214729159");
  }
  absl::Status Verify(const Progress& progress) const override {
    return archive_->Verify(progress);
  }
  // Its files are those of a store.
  absl::Status Unpack(const std::string& root, const storage::MvccOptions&,
                      const Progress& progress) const override {
    if (auto status = storage::CreateDirectoriesDurably(fs_, root); !status.ok()) return status;
    auto receiver = storage::SnapshotReceiver::Begin(&fs_, root, archive_->facts().manifest);
    if (!receiver.ok()) return receiver.status();
    if (auto status = archive_->Unpack(**receiver, progress); !status.ok()) return status;
    const auto generation = storage::SealReceived(**receiver);
    if (!generation.ok()) return generation.status();
    return storage::SwitchCurrent(&fs_, root, *generation);
  }

 private:
  FileSystem& fs_;
  const std::unique_ptr<storage::ArchiveReader> archive_;
};

class BackupOfEtcd final : public Backup {
 public:
  BackupOfEtcd(FileSystem& fs, std::unique_ptr<EtcdBackup> backup)
      : fs_(fs), backup_(std::move(backup)) {}

  std::string mark() const override { return backup_->mark(); }
  absl::Status Verify(const Progress& progress) const override { return backup_->Verify(progress); }
  absl::Status Unpack(const std::string& root, const storage::MvccOptions& options,
                      const Progress& progress) const override {
    if (auto status = storage::CreateDirectoriesDurably(fs_, root); !status.ok()) return status;
    const auto opened = storage::OpenCurrent(&fs_, root, options);
    if (!opened.ok()) return opened.status();
    if (auto status = backup_->Load(*opened->store, progress); !status.ok()) return status;
    auto flush = opened->store->StartFlush();
    if (!flush.ok()) return flush.status();
    return *flush != nullptr ? (*flush)->Run() : absl::OkStatus();
  }

 private:
  FileSystem& fs_;
  const std::unique_ptr<EtcdBackup> backup_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Backup>> Backup::Open(FileSystem& fs, const std::string& path) {
  if (EtcdBackup::IsOne(fs, path)) {
    auto backup = EtcdBackup::Open(fs, path);
    if (!backup.ok()) return backup.status();
    return std::make_unique<BackupOfEtcd>(fs, *std::move(backup));
  }
  auto archive = storage::ArchiveReader::Open(&fs, path);
  if (!archive.ok()) return archive.status();
  return std::make_unique<OwnBackup>(fs, *std::move(archive));
}

}  // namespace keelson::server
