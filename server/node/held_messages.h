// Holds back messages of a leader that the next moment will probably make needless. Each message
// that is not sent spares a follower one wake-up. Raft allows any message to be late or lost.
//
//   message                  held if                                  needless once
//   a commit notice          writes follow each other closely, and    the next append tells the
//                            no client of that follower asked lately  commit index
//   a read round's question  the core calls it spare                  the round is confirmed
//
// The owner calls TakeAll at most kLongest after a message was held. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "raft/message.h"
#include "server/seams/seams.h"

namespace keelson::server {

// Whether `message` tells a follower of a commit and nothing else.
bool IsCommitNotice(const raft::Message& message);

class HeldMessages {
 public:
  static constexpr Duration kLongest = std::chrono::milliseconds(2);

  // Returns what must leave now: `messages` without the held ones, and with earlier held ones that
  // can wait no longer.
  std::vector<raft::Message> Pass(std::vector<raft::Message> messages, Instant now);

  // `follower` has forwarded a write: its clients wait for commit notices.
  void ClientsWaitAt(raft::NodeId follower, Instant now);

  // Drops the questions of the read round.
  void RoundConfirmed();

  std::vector<raft::Message> TakeAll();
  bool empty() const;

 private:
  struct Follower {
    std::optional<raft::Message> notice;
    std::optional<raft::Message> question;
    Instant clients_until{INT64_MIN};
    Instant close_until{INT64_MIN};  // entries before this time follow the last notice closely
    bool writes_follow = false;      // the last entries did
  };

  // Returns the place in which `message` waits; null if it must leave.
  std::optional<raft::Message>* PlaceFor(const raft::Message& message, Instant now);

  std::map<raft::NodeId, Follower> followers_;
};

}  // namespace keelson::server
