// Maintenance.Snapshot: the member's state in messages, as Keelson's archive
// (storage/snapshot/archive.h) or as etcd's file (server/etcd).
#pragma once

#include <memory>
#include <string_view>

#include "server/etcd/etcd_file_stream.h"
#include "server/v3/paced_stream.h"
#include "storage/snapshot/archive.h"

namespace keelson::server {

// Messages with kBlobBytes of the archive each, which count down what is left of it, and one with
// its checksum. Holds the checkpoint's files until it is let go.
class SnapshotMessages final : public MessageSource {
 public:
  // Clients expect no more.
  static constexpr size_t kBlobBytes = 32 << 10;

  explicit SnapshotMessages(std::shared_ptr<const storage::Checkpoint> checkpoint)
      : archive_(std::move(checkpoint)) {}

  absl::StatusOr<Batch> Next() override;

 private:
  storage::ArchiveWriter archive_;
};

// The same messages for etcd's file. Holds the view until it is destroyed, and writes no file.
class EtcdSnapshotMessages final : public MessageSource {
 public:
  EtcdSnapshotMessages(storage::ReadViewPtr view, int64_t db_size)
      : file_(std::move(view), SortMemoryFor(db_size)) {}

  absl::StatusOr<Batch> Next() override;

 private:
  EtcdFileStream file_;
};

}  // namespace keelson::server
