// One restic repository, used through the program `restic` (0.14 or later).
//
// Every call blocks until restic has ended, so make it on a worker thread. restic is killed if this
// process dies. An error's message names the repository, the cause and the next step:
//
//   Unimplemented      restic or ssh is not installed
//   NotFound           no repository is there, or it has no such snapshot or file
//   Unauthenticated    the password is wrong
//   PermissionDenied   the target refuses the credentials, or its identity is not the known one
//   Unavailable        the target does not respond
//   ResourceExhausted  the target, or the disk of a restore, is full
//   FailedPrecondition the target refuses to delete files
//   Aborted            the repository is locked
//   DataLoss           the repository is damaged, or a file could not be read or restored
//   Cancelled          Control::cancelled returned true
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cluster/drivers/restic/access.h"

namespace keelson::restic {

struct Progress {
  int64_t bytes = 0;
  std::optional<int64_t> total_bytes = {};  // Unknown for streams and restores.
};

// Both functions run on the calling thread.
struct Control {
  std::function<void(const Progress&)> progress = {};  // About once a second.
  std::function<bool()> cancelled = {};                // Polled ten times a second.
  // The call fails once the target has been silent, or has failed a request, for about this long.
  absl::Duration max_outage = absl::InfiniteDuration();
};

// Stored as restic's tags, "NAME=VALUE". A value may be any text.
using Tags = std::map<std::string, std::string>;

struct Snapshot {
  std::string id = {};  // 64 hexadecimal digits
  absl::Time time = {};
  std::string host = {};
  Tags tags = {};
};

struct NewSnapshot {
  std::string host = "keelson";  // Fixed, so that a volume keeps its history when it moves.
  Tags tags = {};
  std::optional<absl::Time> time = {};  // Whole seconds. The default is the start of the backup.
};

struct Saved {
  std::string id = {};        // A unique prefix of Snapshot::id: 8 digits.
  int64_t bytes = 0;          // of all files
  int64_t added_bytes = 0;    // new to the repository, before compression
  int64_t altered_links = 0;  // Before 0.16, restic alters the targets that are not UTF-8.
};

// Receives a stream in parts. An error ends the stream.
using Sink = std::function<absl::Status(std::string_view part)>;
// Writes a whole stream to the sink, on the calling thread.
using Source = std::function<absl::Status(const Sink& sink)>;

struct Options {
  std::optional<std::string> cache_directory = {};  // Without one, restic caches nothing.
  std::string program = "restic";
  // How long Open may take. Other calls fail once restic has been idle for ten times as long.
  absl::Duration timeout = absl::Seconds(30);
};

// A value without state of its own. Any thread.
class Repository {
 public:
  explicit Repository(Access access, Options options = {})
      : access_(std::move(access)), options_(std::move(options)) {}

  // Checks that the repository exists and that the password opens it.
  absl::Status Open(const Control& control = {}) const;
  // Opens the repository, and creates it if there is none. REQUIRES: nobody else creates it.
  absl::Status Init(const Control& control = {}) const;

  // Saves `names`, which are entries of `directory`, as /NAME. If a file cannot be read, no
  // snapshot remains. Unchanged files are skipped if the last snapshot had the same directory.
  absl::StatusOr<Saved> Backup(const std::string& directory, const std::vector<std::string>& names,
                               const NewSnapshot& snapshot, const Control& control = {}) const;
  // Saves a stream as the file /`name`. If `source` fails, returns its error and saves no snapshot.
  absl::StatusOr<Saved> BackupStream(const std::string& name, const Source& source,
                                     const NewSnapshot& snapshot,
                                     const Control& control = {}) const;

  // The snapshots that have all of `tags`, the oldest first. These three calls take no lock.
  // A snapshot that cannot be read is left out, and makes `*skipped` an error.
  absl::StatusOr<std::vector<Snapshot>> Snapshots(const Tags& tags = {},
                                                  const Control& control = {},
                                                  absl::Status* skipped = nullptr) const;
  // Returns the space that Restore needs. The holes of sparse files count as well.
  struct Size {
    int64_t bytes = 0;
    int64_t files = 0;
  };
  absl::StatusOr<Size> RestoredSize(const std::string& id, const Control& control = {}) const;
  // Restores each /NAME, or `only` that one, as `directory`/NAME, with owners, modes and times.
  enum class Zeros { kWritten, kHoles };
  absl::Status Restore(const std::string& id, const std::string& directory,
                       const std::optional<std::string>& only = {}, const Control& control = {},
                       Zeros zeros = Zeros::kWritten) const;
  // Whether this restic supports Zeros::kHoles. It does from 0.15 on.
  bool RestoresHoles() const;
  // Compares the sizes, modes, owners, times and names of extended attributes in `directory` with
  // those of the whole snapshot.
  absl::Status CheckRestored(const std::string& id, const std::string& directory,
                             const Control& control = {}) const;
  // Streams the file /`name`. A directory arrives as a tar archive.
  absl::Status Dump(const std::string& id, const std::string& name, const Sink& sink,
                    const Control& control = {}) const;

  // Drops the files that the target has lost or cut short from the index, so that the next backup
  // uploads their data again. If there were any, `*loss` becomes an error. If the target deletes
  // nothing, this does what CheckIndex does.
  absl::Status RepairIndex(absl::Status* loss, const Control& control = {}) const;
  // Changes nothing, and takes no lock. A lost file is also an error of the call.
  absl::Status CheckIndex(absl::Status* loss, const Control& control = {}) const;

  // Removes snapshots that are not valid. If that is impossible, it saves a mark for each one, and
  // Snapshots leaves both out.
  absl::Status Discard(const std::vector<std::string>& ids, const Control& control = {}) const;
  // Forgets the snapshots that have such a mark, and then the marks.
  absl::Status RemoveDiscarded(const Control& control = {}) const;
  // Replaces the tag `from` by `to`, both as "NAME=VALUE". A snapshot that changes gets a new id.
  absl::Status Retag(const std::vector<std::string>& ids, const std::string& from,
                     const std::string& to, const Control& control = {}) const;
  // Forgets snapshots. Their data stays until Prune.
  absl::Status Remove(const std::vector<std::string>& ids, const Control& control = {}) const;
  absl::Status Prune(const Control& control = {}) const;

  // Stale locks are those of dead processes of this host, and those older than 30 minutes.
  // kOwn also removes the locks of all agents, unless a user has one too. REQUIRES: no other agent
  // works on the repository.
  enum class Locks { kStale, kOwn };
  absl::Status Unlock(Locks locks, const Control& control = {}) const;
  // If a lock is in the way of `work`, calls Unlock with kOwn and runs `work` again.
  absl::Status DespiteOwnLocks(const std::function<absl::Status()>& work,
                               const Control& control = {}) const;

  const Location& location() const { return access_.location; }
  bool is_append_only() const { return access_.append_only; }

 private:
  // Includes the marks and the snapshots that they hide, in no order.
  absl::StatusOr<std::vector<Snapshot>> ListAll(const Tags& tags, const Control& control,
                                                absl::Status* skipped) const;

  Access access_;
  Options options_;
};

}  // namespace keelson::restic
