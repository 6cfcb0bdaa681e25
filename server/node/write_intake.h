// Turns writes into entries, and appends them to the log or forwards them to the leader.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core.h"
#include "server/node/cluster_clock.h"
#include "server/node/lease_desk.h"
#include "server/node/machine.h"
#include "server/node/node_context.h"
#include "server/node/proposals.h"
#include "server/node/put_group.h"
#include "server/node/raft_outbox.h"
#include "server/node/space_policy.h"
#include "server/node/store_feed.h"
#include "server/node/store_keeper.h"

namespace keelson::server {

// The caller of a write, and its id. Null stands for this member, and for a write without an id.
struct Asker {
  const Caller* caller = nullptr;
  const RequestId* id = nullptr;
};

// Loop thread only.
class WriteIntake {
 public:
  struct Parts {  // They outlive it.
    raft::Core& core;
    const std::unique_ptr<Machine>& machine;
    StoreKeeper& keeper;
    Proposals& proposals;
    ClusterClock& cluster_clock;
    StoreFeed& feed;
    RaftOutbox& outbox;
    SpacePolicy& space;
    LeaseDesk& leases;
  };
  WriteIntake(NodeContext& context, const Parts& parts) : context_(context), parts_(parts) {}

  void Write(WriteKind kind, std::string_view request, Node::WriteDone done,
             const Asker& asker = {});
  // Makes a proposal of the puts that have gathered.
  void CloseGroup();
  void SendWrites();
  void OnForward(raft::NodeId from, const ForwardProposal& forward);
  bool ProposeExpiry(const std::vector<int64_t>& ids);
  bool ProposeCheckpoints(const std::vector<LeaseCheckpoint>& checkpoints);
  void TellIfSlowedDown(Instant now);

 private:
  absl::Status Check(WriteKind kind, std::string_view request, const Asker& asker) const;
  bool MayShareEntry(WriteKind kind, std::string_view request, const Asker& asker) const;
  // The fields of an entry before its request, with room for `request_bytes` more.
  std::shared_ptr<std::string> EncodeHead(uint64_t sequence, const Asker& asker,
                                          size_t request_bytes) const;
  std::shared_ptr<const std::string> EncodeEntry(uint64_t sequence, WriteKind kind,
                                                 std::string_view request,
                                                 const Asker& asker = {}) const;
  bool MayWait(WriteKind kind, size_t bytes) const;
  bool Admits(uint64_t sequence, size_t bytes) const;
  Proposals::Attempt SendProposal(uint64_t sequence, const Proposals::Payload& payload);
  Proposals::Attempt AppendProposal(const Proposals::Payload& payload);
  absl::StatusOr<raft::EntryId> ProposeWithTime(Proposals::Payload payload);

  NodeContext& context_;
  const Parts parts_;
  PutGroup group_{context_.options.thresholds.puts_in_an_entry, context_.write_limits.large / 2};
  std::optional<Instant> slowed_told_;  // The last warning that writes wait for the store.
};

}  // namespace keelson::server
