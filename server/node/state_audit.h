// Compares a received state with the states of all peers, piece by piece, before it is used.
//
// The transfer's checksums only prove that the state is the source's. If the source differs
// unnoticed, a copy would turn its state into the majority's. So every piece needs more peers that
// agree than peers that differ. A peer that cannot hash a piece is not asked again. A piece
// that the peers have compacted meanwhile passes; otherwise a large state would never pass in a
// cluster that compacts often. Loop thread only.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "raft/config.h"
#include "server/node/state_piece.h"
#include "server/seams/beside.h"
#include "server/seams/peer_network.h"

namespace keelson::server {

class StateAudit {
 public:
  struct Environment {
    Loop* loop = nullptr;
    Runner* runner = nullptr;
    std::function<bool(raft::NodeId, PeerMessage)> send;
    Duration timeout{};  // for the responses about one piece
  };

  // Begins at once. The questions are numbered from `first_sequence`.
  StateAudit(Environment environment, storage::ReadViewPtr view, raft::NodeSet peers,
             uint64_t first_sequence);

  void Tick(Instant now);
  void OnAnswer(raft::NodeId from, const StateAnswer& answer);
  // Empty while the comparison runs.
  const std::optional<absl::Status>& result() const { return result_; }

 private:
  void Hash(const std::shared_ptr<PieceHash>& hash);
  void Ask(const PieceHash& hash);
  void Judge();

  const Environment env_;
  const storage::ReadViewPtr view_;
  raft::NodeSet peers_;
  raft::NodeSet awaited_;
  uint64_t sequence_;
  StatePiece piece_;
  uint32_t hash_ = 0;
  int agreeing_ = 0;
  int differing_ = 0;
  bool compacted_ = false;  // at a peer
  Instant deadline_;
  std::optional<absl::Status> result_;
  Lifetime lifetime_;
};

}  // namespace keelson::server
