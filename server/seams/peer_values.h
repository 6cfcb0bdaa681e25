// Values that members send to each other in the messages of peer_network.h. The node gives them
// their meaning: see server/node/member_change.h and server/node/state_piece.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"

namespace keelson::server {

struct MemberChange {
  enum class Kind : uint8_t {
    kAddVoter = 0,
    kAddLearner = 1,
    kPromote = 2,
    kRemove = 3,
    kUpdate = 4  // its peer URLs are replaced
  };
  Kind kind = Kind::kAddVoter;
  raft::NodeId member;                 // all but additions, whose id the leader draws
  std::vector<std::string> peer_urls;  // additions, kUpdate
};

// The values go over the wire between members.
enum class MemberOutcome : uint8_t {
  kBegun = 0,      // it is in the log
  kNotLeader = 1,  // ask the leader
  kNotNow = 2,     // the leader can't yet: ask again
  kNotFound = 3,
  kUrlsInUse = 4,
  kTooManyLearners = 5,
  kNotEnoughStarted = 6,  // those that have started would be no quorum of the new membership
  kUnhealthy = 7,         // members are not connected to the leader
  kNotLearner = 8,
  kNotInSync = 9,
  kTooManyMembers = 10,
};

// A part of the replicated state whose hash members compare.
struct StatePiece {
  enum class Kind : uint8_t { kPairs = 0, kChanges = 1 };
  Kind kind = Kind::kPairs;
  // kPairs: as of it. kChanges: the last one.
  int64_t revision = 0;
  int64_t first_revision = 0;           // kChanges
  std::string begin = {};               // kPairs: keys from here
  std::optional<std::string> end = {};  // kPairs: to before here; nullopt: all that follow
};

}  // namespace keelson::server
