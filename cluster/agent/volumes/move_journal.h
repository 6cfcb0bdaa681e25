// What this host has promised and done for its moves. It outlives the agent and a restore of the
// store, in moves.json.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "cluster/model/move.h"

namespace keelson::agent {

struct MoveEntry {
  model::Move move = {};
  bool sealed = false;     // No container starts on the old copies.
  bool receiving = false;  // The new copies belong to this move, which may delete them.
  std::optional<int64_t> complete = {};  // As in model::MoveReport.
  bool switched = false;
  bool committed = false;  // The ledger has the new records.
  bool usable = false;     // `committed` is durable. This field is not stored.
  model::Origin origin = {};

  // Whether no container may start on this host's copy of `volume`.
  bool Blocks(const std::string& volume) const {
    return move.volumes.contains(volume) && !usable &&
           (sealed || switched || (receiving && move.from != move.to));
  }
  friend bool operator==(const MoveEntry&, const MoveEntry&) = default;
};
void Describe(model::Fields<MoveEntry>& field);

struct MoveJournal {
  std::string host = {};
  std::map<std::string, MoveEntry> moves = {};
  model::Origin origin = {};
};
void Describe(model::Fields<MoveJournal>& field);

}  // namespace keelson::agent
