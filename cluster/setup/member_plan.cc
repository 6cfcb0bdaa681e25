#include "cluster/setup/member_plan.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace keelson::setup {

absl::StatusOr<std::set<std::string>> ChooseMembers(std::vector<Candidate> candidates) {
  if (candidates.empty())
    return absl::FailedPreconditionError("a cluster needs at least one machine");
  std::ranges::stable_sort(candidates, {}, &Candidate::state);
  candidates.resize(std::min<size_t>((candidates.size() - 1) | 1, 5));
  std::set<std::string> chosen;
  std::vector<std::string> silent;
  for (const auto& [name, state] : candidates) {
    if (state == Candidate::State::kUnreachable) {
      return absl::FailedPreconditionError(absl::StrCat(
          name,
          " has to become a member of the store, but SSH does not reach it; bring it back, or "
          "run `kvctl node rm ",
          name, "` first"));
    }
    if (state == Candidate::State::kSilentVoter) silent.push_back(name);
    chosen.insert(name);
  }
  if (silent.size() <= chosen.size() / 2) return chosen;
  return absl::FailedPreconditionError(absl::StrCat("the store would have no quorum without ",
                                                    absl::StrJoin(silent, ", "),
                                                    "; bring them back first"));
}

}  // namespace keelson::setup
