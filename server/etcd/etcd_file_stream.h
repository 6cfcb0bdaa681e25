// Produces etcd's file from a view of the store, from the first byte to the last, without a
// temporary file.
//
// The first pages state the size of the file and its root page. The stream therefore reads the view
// twice: once to measure the file, and once to produce it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/sha256.h"
#include "server/etcd/etcd_pages.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

// Returns the memory for sorting the keys of a store whose db_size() is `db_size`: 64 MiB up to the
// default quota, and a 32nd of a larger store, which bounds the number of scans.
uint64_t SortMemoryFor(int64_t db_size);

// Blocking; any thread, one at a time.
class EtcdFileStream {
 public:
  EtcdFileStream(storage::ReadViewPtr view, uint64_t sort_memory);

  // Works for one slice and returns the next bytes, possibly none. DataLoss: the store is damaged.
  // FailedPrecondition: etcd's file cannot hold a name. REQUIRES: !done().
  absl::StatusOr<std::string> Next();
  bool done() const { return layout_ && left_bytes() == 0; }

  // These sizes do not count the checksum. They are 0 until Next has returned bytes.
  uint64_t total_bytes() const { return layout_ ? layout_->bytes : 0; }
  uint64_t left_bytes() const { return total_bytes() - produced_; }

  // Returns the checksum that follows the file. REQUIRES: done(); called once.
  std::string Finish() { return sha_.Finish(); }
  // The number of versions of keys in the file. REQUIRES: done().
  int64_t versions() const { return pages_->versions(); }

 private:
  const storage::ReadViewPtr view_;
  const uint64_t sort_memory_;
  std::optional<EtcdPages> pages_;             // the current pass
  std::optional<storage::BoltLayout> layout_;  // the result of the first pass
  uint64_t produced_ = 0;
  Sha256 sha_;
};

}  // namespace keelson::server
