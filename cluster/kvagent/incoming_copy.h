// The new copies of one move, which rsync fills from the source's agent.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cluster/agent/volumes/move_seams.h"
#include "cluster/agent/volumes/volume_disk.h"
#include "cluster/api/move_calls.h"

namespace keelson::agent {

// Used by one thread at a time. The functions are those of MoveReceiver, and block.
class IncomingCopy {
 public:
  struct Parts {  // the references outlive it
    const VolumeDisk& disk;
    api::HostClient& hosts;
    api::HostAddress source;
    std::string lock;  // as in rsync::Copy
    std::string note;  // An empty file, whose time is that of the last work on the copies.
  };

  IncomingCopy(Parts parts, SharedMoveWork work)
      : parts_(std::move(parts)), work_(std::move(work)) {}

  absl::Status Check();
  absl::Status Prepare();
  absl::Status Finish();
  absl::Status Commit();
  absl::Status Undo();

 private:
  struct Description {
    engine::Volume volume = {};
    int64_t bytes = 0;
    int64_t inodes = 0;
  };

  absl::Status Describe();
  absl::Status AddCopies();
  void AddCopy(const api::MovedTree& tree, const std::string& path);
  absl::Status Pass(rsync::Writers writers);
  absl::Status CheckInnerPaths() const;
  void NoteWork() const;
  bool HasWrittenAllOf(const std::string& name, const model::Volume& record) const;

  const Parts parts_;
  const SharedMoveWork work_;
  // By volume. A host path inside another one has no entry.
  std::map<std::string, Description> described_;
  std::map<std::string, rsync::Copy> copies_;  // By path.
  absl::Time last_write_ = absl::InfinitePast();
};

}  // namespace keelson::agent
