// A backup of etcd: the file that `etcdctl snapshot save` writes. README.md has its content.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/bolt/bolt_file.h"
#include "storage/fs/fs.h"
#include "storage/mvcc/mvcc_store.h"

namespace keelson::server {

// What `etcdutl snapshot status` says of the file (since etcd 3.6; before, it counts all records).
struct EtcdBackupFacts {
  uint32_t hash = 0;
  int64_t revision = 0;
  int64_t keys = 0;  // that exist at that revision
};

// Blocking; one thread at a time.
class EtcdBackup {
 public:
  using Progress = std::function<void(uint64_t done, uint64_t total)>;

  // Whether the file is a database of etcd, or a part of one.
  static bool IsOne(storage::FileSystem& fs, const std::string& path);

  // InvalidArgument: it is none. DataLoss: it is damaged.
  static absl::StatusOr<std::unique_ptr<EtcdBackup>> Open(storage::FileSystem& fs,
                                                          const std::string& path);

  // Compares the file with the checksum at its end. DataLoss: it has none, or another one.
  absl::Status Verify(const Progress& progress) const;

  absl::StatusOr<EtcdBackupFacts> Read() const;

  // Brings everything into `store`, which is empty: all versions with their revisions, leases,
  // users and roles, and Keelson's extras if etcd has not changed the content since they were
  // written. FailedPrecondition: a later version wrote the extras.
  absl::Status Load(storage::MvccStore& store, const Progress& progress) const;

  // Of the database, without the checksum behind it.
  uint64_t bytes() const { return database_->bytes(); }
  // Tells one backup from another.
  const std::string& mark() const { return mark_; }

 private:
  EtcdBackup() = default;

  std::unique_ptr<storage::File> file_;
  std::unique_ptr<BoltReader> database_;
  uint64_t file_bytes_ = 0;
  std::string mark_;
};

// Writes such a file from what `store` holds now; etcd restores it with `etcdutl snapshot restore`.
// Returns how many versions it has.
absl::StatusOr<int64_t> WriteEtcdBackup(storage::MvccStore& store, storage::File& file,
                                        const EtcdBackup::Progress& progress);

}  // namespace keelson::server
