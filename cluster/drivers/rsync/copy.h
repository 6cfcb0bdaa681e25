// Copies a tree in passes: some while programs write to it, and a last one while none does. After
// that one the copy is exact, with owners, modes, links, holes, extended attributes and times.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/drivers/rsync/blocks.h"
#include "cluster/drivers/rsync/listing.h"
#include "cluster/drivers/rsync/process.h"

namespace keelson::rsync {

// The way to a sender. One thread may read while another one writes, and any may disconnect.
class Connection {
 public:
  virtual ~Connection() = default;
  // As in Process.
  virtual std::string Read() = 0;
  virtual bool Write(std::string_view bytes) = 0;
  virtual void Disconnect() = 0;
  virtual absl::Status Wait() = 0;
};

// A tree on this or on another host.
struct Source {
  std::function<absl::StatusOr<Listing>(Writers writers)> list = {};
  std::function<absl::StatusOr<std::unique_ptr<Connection>>(const PassOptions&, Writers)> connect =
      {};
  std::function<RangeReader(Writers writers)> reader = {};
};
Source LocalSource(const std::string& path);

// Waits until no rsync holds the lock file. One whose owner was killed ends a moment later.
absl::StatusOr<OwnedFd> Lock(const std::string& path);

// Used by one thread at a time. Passes block.
class Copy {
 public:
  struct Options {
    std::string target = {};  // Its parent exists. Files that the source lacks are deleted.
    std::string lock = {};    // A file outside the target, in a directory that exists.
    std::optional<int64_t> bandwidth = {};  // Bytes a second.
    // Called several times a second, with the bytes since the last call. False cancels the pass.
    std::function<bool(int64_t bytes)> progress = {};
    // Whether the last pass accepts differences in files that a program keeps changing.
    bool allows_other_writers = false;
  };

  Copy(Source source, Options options) : source_(std::move(source)), options_(std::move(options)) {}

  // The first pass of an object compares the contents of all files that the target has. No pass
  // makes the target durable; see Flush. With stopped writers, the result is DataLoss unless the
  // checksums of all files are equal on both sides.
  absl::Status Pass(Writers writers);

 private:
  struct Differences {
    std::map<std::string, FileStamp> files = {};  // With their stamps in the source.
    bool in_structure = false;

    bool empty() const { return files.empty() && !in_structure; }
  };

  absl::StatusOr<Differences> Attempt(Writers writers, const OwnedFd& lock);
  absl::Status Update(const TreePair& trees, const Listing& listing) const;
  absl::Status RunRsync(const Listing& listing, Writers writers, const OwnedFd& lock) const;
  absl::StatusOr<Differences> Verify(const TreePair& trees, Listing listing, Writers writers);
  absl::Status Transfer(Connection& sender, Process& receiver) const;

  const Source source_;
  const Options options_;
  Listing copied_;    // From before the last pass that succeeded.
  Listing verified_;  // Of the target, after that pass.
};

}  // namespace keelson::rsync
