// What a member can be made from: a snapshot of Keelson's own, or a backup of etcd.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/fs/fs.h"
#include "storage/mvcc/mvcc_store.h"

namespace keelson::server {

// Blocking; one thread at a time.
class Backup {
 public:
  using Progress = std::function<void(uint64_t done, uint64_t total)>;

  // InvalidArgument: the file is neither.
  static absl::StatusOr<std::unique_ptr<Backup>> Open(storage::FileSystem& fs,
                                                      const std::string& path);
  virtual ~Backup() = default;

  // Tells it from others; each member that is made from this file reads the same.
  virtual std::string mark() const = 0;
  // Whether it is the last state of the server that it replaces, so that sessions may go on.
  virtual bool is_final_state() const { return false; }
  // Compares the file with the checksum at its end.
  virtual absl::Status Verify(const Progress& progress) const = 0;
  // Makes the store in `root`, which is empty. `options` are for that store.
  virtual absl::Status Unpack(const std::string& root, const storage::MvccOptions& options,
                              const Progress& progress) const = 0;
};

}  // namespace keelson::server
