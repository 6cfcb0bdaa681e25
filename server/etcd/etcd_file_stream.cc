#include "server/etcd/etcd_file_stream.h"

#include <algorithm>
#include <utility>

#include "server/etcd/etcd_backup.h"

namespace keelson::server {

uint64_t SortMemoryFor(int64_t db_size) {
  return static_cast<uint64_t>(std::max<int64_t>(64 << 20, db_size / 32));
}

EtcdFileStream::EtcdFileStream(storage::ReadViewPtr view, uint64_t sort_memory)
    : view_(std::move(view)), sort_memory_(sort_memory) {
  pages_.emplace(view_, EtcdPages::Purpose::kMeasure, sort_memory_);
}

absl::StatusOr<std::string> EtcdFileStream::Next() {
  absl::StatusOr<std::string> bytes = pages_->Next();
  if (!bytes.ok()) return bytes;
  if (!layout_) {
    layout_ = pages_->layout();
    if (!layout_) return std::string();
    pages_.emplace(view_, EtcdPages::Purpose::kWrite, sort_memory_);
    bytes = storage::BoltHead(*layout_);
  }
  const bool as_measured =
      pages_->layout() ? pages_->layout() == layout_ : bytes->size() < left_bytes();
  if (!as_measured) return absl::DataLossError("two reads of one state of the store differ");
  produced_ += bytes->size();
  sha_.Add(*bytes);
  return bytes;
}

absl::StatusOr<int64_t> WriteEtcdBackup(storage::MvccStore& store, storage::File& file,
                                        const EtcdBackup::Progress& progress) {
  EtcdFileStream stream(store.View(), SortMemoryFor(store.db_size()));
  uint64_t written = 0;
  while (!stream.done()) {
    const auto bytes = stream.Next();
    if (!bytes.ok()) return bytes.status();
    if (bytes->empty()) continue;
    if (auto status = file.WriteAt(written, *bytes); !status.ok()) return status;
    written += bytes->size();
    if (progress) progress(written, stream.total_bytes());
  }
  if (auto status = file.WriteAt(written, stream.Finish()); !status.ok()) return status;
  if (auto status = file.Sync(); !status.ok()) return status;
  return stream.versions();
}

}  // namespace keelson::server
