// The times and authors of revisions, and reverts. docs/store/history.md describes them.
//
//   History history(client->kv().core());
//   auto revision = history.RevisionAt(absl::Now() - absl::Minutes(10));
//   if (revision.ok()) history.Revert("/config/", *revision);
//
// Keys are whole names, also for a client that was made by WithPrefix. All calls fail with
// Unimplemented against etcd and against a kvd that keeps no times.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/keelson/kv.h"

namespace keelson::client {

struct Stamp {
  enum class Author { kAnonymous, kUser, kCertificate, kLeaseExpiry, kMember };
  absl::Time time;
  Author author = Author::kAnonymous;
  std::string name = {};  // of the user, the certificate or the member
};

struct RevertOptions {
  // What happens to a key whose lease no longer exists.
  enum class EndedLeases { kRefuse, kSkip, kDetach };
  bool dry_run = false;
  EndedLeases ended_leases = EndedLeases::kRefuse;
  // If not 0, the revert fails unless the keys are still as at this revision.
  int64_t if_unchanged_since = 0;
};

struct RevertResult {
  struct Change {
    enum class Action { kNone, kCreate, kUpdate, kDelete };
    std::string key;
    Action action = Action::kNone;
    int64_t ended_lease = 0;  // If not 0, the key had this lease, which no longer exists.
  };
  int64_t revision = 0;           // after the revert
  int64_t previous_revision = 0;  // just before it
  bool refused = false;           // Nothing was changed, because of EndedLeases::kRefuse.
  std::vector<Change> changes = {};
};

// A cheap, thread-safe handle; see Kv.
class History {
 public:
  explicit History(std::shared_ptr<internal::Core> core) : core_(std::move(core)) {}

  // Omits revisions that are compacted, have no time, or did not change `key`.
  absl::StatusOr<std::map<int64_t, Stamp>> Stamps(const std::string& key,
                                                  const std::vector<int64_t>& revisions,
                                                  const CallOptions& call = {}) const;

  // OutOfRange if the time is in the future or before the history that is kept.
  absl::StatusOr<int64_t> RevisionAt(absl::Time time, bool serializable = false,
                                     const CallOptions& call = {}) const;

  // Gives all keys below `prefix` their values of `revision`, in one new revision.
  absl::StatusOr<RevertResult> Revert(const std::string& prefix, int64_t revision,
                                      const RevertOptions& options = {},
                                      const CallOptions& call = {}) const;

 private:
  std::shared_ptr<internal::Core> core_;
};

}  // namespace keelson::client
