// Chooses the machines that run the store.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::setup {

struct Candidate {
  // The most suitable comes first.
  enum class State {
    kHealthyVoter,
    kSilentVoter,  // It may return, so it is not replaced unasked.
    kLearner,      // An interrupted command has added it.
    kReachable,    // By SSH.
    kUnreachable,
  };
  std::string name = {};
  State state = State::kUnreachable;
};

// Returns one name for 1 or 2 candidates, three for 3 or 4, and five for more. Unreachable ones
// do not count, unless the store would then shrink. It fails rather than choose a set without a
// quorum.
absl::StatusOr<std::set<std::string>> ChooseMembers(std::vector<Candidate> candidates);

}  // namespace keelson::setup
