// Copies a tree in passes: some while programs write to it, and a last one while none does. After
// that one the copy is exact, with owners, modes, links, holes, extended attributes and times.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "cluster/rsync/listing.h"
#include "cluster/rsync/process.h"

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
  };

  Copy(Source source, Options options) : source_(std::move(source)), options_(std::move(options)) {}

  // The first pass of an object compares the contents of all files that the target has. No pass
  // makes the target durable; see Flush.
  absl::Status Pass(Writers writers);

 private:
  absl::Status Transfer(Connection& sender, Process& receiver) const;

  const Source source_;
  const Options options_;
  Listing copied_;  // From before the last pass that succeeded.
};

}  // namespace keelson::rsync
