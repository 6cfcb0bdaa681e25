// The replicated state machine: one log entry in, its effect on the store and the answer out.
//
// Deterministic: the result depends on the entry, the store and the facts only, so all members end
// up alike. Loop thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "google/protobuf/message.h"
#include "server/access/access_table.h"
#include "server/apply/cluster_facts.h"
#include "server/apply/lease_book.h"
#include "server/apply/request_table.h"

namespace keelson::v1 {
class LogEntry;
}
namespace keelson::storage {
class ApplyBatch;
class MvccStore;
}  // namespace keelson::storage

namespace keelson::server {

struct PlainPut;

// What an entry did. A status other than OK is the wire's error for the client, and then the entry
// had no effect; what stops the member is told apart by `fatal`.
struct ApplyResult {
  absl::Status status;
  // The disk failed, or a newer version wrote the entry: the member must stop; `status` says why.
  bool fatal = false;
  // The wire's response, header.revision filled; null on errors and where nobody waits for it.
  std::unique_ptr<google::protobuf::Message> response;
  // The serialized rest of a large response, of which `response` then holds only the beginning.
  // On the wire it follows the serialized `response`. May be null.
  std::shared_ptr<const std::string> body = nullptr;
  // What the log decided about a write that its client named; kNone: nothing, or it has no name.
  enum class Named : uint8_t {
    kNone,
    kFirst,     // this is the answer for good
    kRepeated,  // it was applied before: this is the answer that it had then
    kTooOld,    // nobody can tell any more whether it was applied; it was not now
  };
  Named named = Named::kNone;
  std::vector<ApplyResult> parts = {};  // of an entry with several puts, if somebody waits for them
};

// The error, fatal, of an entry that this version can't read.
absl::Status UnknownEntry();

// Serializes all but the header of a large response into `body`, so that the loop need not. Any
// thread.
void PackLargeResponse(size_t min_bytes, ApplyResult* result);

// The answer of what was applied under `id` before, which is its final one, as far as `store` has
// it. `kind`: the number of the request's field in keelson.v1.LogEntry. `newest`: how many named
// writes there were in the last slice that was told of. Loop thread, also beside a large entry.
std::optional<ApplyResult> RecordedAnswer(uint32_t kind, const RequestId& id, uint64_t newest,
                                          const storage::MvccStore& store);

class Applier {
 public:
  // All must outlive the applier.
  Applier(ClusterFacts* facts, AccessTable* access, RequestTable* requests)
      : facts_(facts), access_(access), requests_(requests), leases_(facts) {}

  // Call it before entries are applied to `store`. REQUIRES: the store has no live batch.
  void Load(storage::MvccStore& store);

  // Adds the effect of `entry` to `batch`. `want_response`: a client of this member waits for it.
  // Where the batch's limit of work ends it, the result's status says so (storage::IsTooMuchWork)
  // and nothing has happened. Set the limit anew for each entry: an expiry lifts it.
  ApplyResult Apply(const v1::LogEntry& entry, bool want_response, storage::ApplyBatch& batch);

  // The same for the puts of an entry. `head` is the entry without them, and is changed. Several
  // puts lift the limit of work.
  ApplyResult ApplyPuts(std::span<const PlainPut> puts, v1::LogEntry& head, bool want_response,
                        storage::ApplyBatch& batch);

  // The lease changes since the last call, in order.
  std::vector<LeaseChange> TakeLeaseChanges() { return leases_.TakeChanges(); }

 private:
  ApplyResult ApplyPut(const PlainPut& put, v1::LogEntry& head, bool want_response,
                       storage::ApplyBatch& batch);
  absl::Status CheckRights(const v1::LogEntry& entry, storage::ApplyBatch& batch) const;
  ApplyResult Decide(const v1::LogEntry& entry, bool want_response, storage::ApplyBatch& batch);
  ApplyResult ApplyNamed(const v1::LogEntry& entry, bool want_response, storage::ApplyBatch& batch);
  absl::Status CheckAlarms(const v1::LogEntry& entry) const;
  absl::Status Run(const v1::LogEntry& entry, bool want_response, storage::ApplyBatch& batch,
                   ApplyResult* result);
  absl::Status Delete(const v1::LogEntry& entry, bool want_response, storage::ApplyBatch& batch,
                      ApplyResult* result);
  absl::Status ChangeAccess(const v1::LogEntry& entry, storage::ApplyBatch& batch,
                            ApplyResult* result);
  absl::Status Login(const v1::LogEntry& entry, storage::ApplyBatch& batch, ApplyResult* result);
  void SetStamp(const v1::LogEntry& entry, storage::ApplyBatch& batch) const;
  absl::Status Revert(const v1::LogEntry& entry, storage::ApplyBatch& batch, ApplyResult* result);
  absl::Status Compact(int64_t revision, storage::ApplyBatch& batch);
  absl::Status RunOtherProtocol(const v1::LogEntry& entry, bool want_response,
                                storage::ApplyBatch& batch, ApplyResult* result);
  absl::Status Follow(const v1::LogEntry& entry, storage::ApplyBatch& batch, ApplyResult* result);
  void ChangeAlarm(const v1::LogEntry& entry, storage::ApplyBatch& batch, ApplyResult* result);

  ClusterFacts* facts_;
  AccessTable* access_;
  RequestTable* requests_;
  LeaseBook leases_;
  // If false, the store has no ZooKeeper tree, and no write needs to be checked against it.
  bool may_have_tree_ = false;
  bool is_awaited_ = false;              // A client of this member waits for the current entry.
  const PlainPut* plain_put_ = nullptr;  // It has the value that the current entry lacks.
};

}  // namespace keelson::server
