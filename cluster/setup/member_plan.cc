#include "cluster/setup/member_plan.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace keelson::setup {

absl::StatusOr<std::set<std::string>> ChooseMembers(std::vector<Candidate> candidates) {
  if (candidates.empty())
    return absl::FailedPreconditionError("a cluster needs at least one machine");
  std::ranges::stable_sort(candidates, {}, &Candidate::state);
  const auto count_up_to = [&candidates](Candidate::State state) {
    return std::ranges::upper_bound(candidates, state, {}, &Candidate::state) - candidates.begin();
  };
  const auto members_for = [](ptrdiff_t machines) {
    return std::clamp<ptrdiff_t>((machines - 1) | 1, 1, 5);
  };
  ptrdiff_t size = members_for(count_up_to(Candidate::State::kReachable));
  if (size < count_up_to(Candidate::State::kSilentVoter))
    size = members_for(std::ssize(candidates));
  candidates.resize(static_cast<size_t>(size));
  std::set<std::string> chosen;
  std::vector<std::string> silent;
  for (const auto& [name, state] : candidates) {
    if (state == Candidate::State::kUnreachable) {
      return absl::FailedPreconditionError(absl::StrCat(
          name,
          " has to become a member of the store, but SSH does not reach it, or it is revoked; "
          "name it or another machine in `kvctl node add`"));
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
