// What a member has asked of the leader and still waits for: writes, lease questions, changes of
// the membership. Their owners decide when asking again is safe. Loop thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/check.h"
#include "server/seams/seams.h"

namespace keelson::server {

// How long a client waits for something that goes through the log.
struct LeaderPatience {
  static constexpr Duration kTotal = std::chrono::seconds(7);
  static constexpr Duration kNeverSent = std::chrono::seconds(3);  // there is no leader to ask
  static constexpr Duration kLeaderless = std::chrono::milliseconds(1500);  // it was sent

  // `leaderless_since` is Instant{INT64_MAX} while there is a leader.
  // `slack` (timeouts.h) does not count towards either duration.
  LeaderPatience(Instant asked, Instant now, Instant leaderless_since, Duration slack)
      : age(now - asked - slack),
        leaderless(leaderless_since > now ? Duration(0) : now - leaderless_since - slack) {}

  bool IsOver() const { return age > kTotal; }
  bool LeaderFailed() const { return leaderless > kLeaderless && age > kLeaderless; }

  const Duration age;
  const Duration leaderless;
};

// References to questions hold until the next Add.
template <typename Question>
class LeaderQuestions {
 public:
  // Sequence numbers go on from `boot_id`, so that a late answer to the process before this one
  // matches no question.
  explicit LeaderQuestions(uint64_t boot_id) : last_sequence_(boot_id) {}

  uint64_t NextSequence() { return ++last_sequence_; }
  Question& Add(uint64_t sequence) {
    const auto [at, is_new] = open_.try_emplace(sequence);
    KEELSON_CHECK(is_new, "a sequence number is used once");
    return at->second;
  }

  size_t size() const { return open_.size(); }
  Question& at(uint64_t sequence) { return open_.at(sequence); }
  const Question& at(uint64_t sequence) const { return open_.at(sequence); }
  // Null if it was answered or given up.
  Question* Find(uint64_t sequence) {
    const auto found = open_.find(sequence);
    return found == open_.end() ? nullptr : &found->second;
  }
  std::optional<Question> Take(uint64_t sequence) {
    auto node = open_.extract(sequence);
    return node ? std::optional(std::move(node.mapped())) : std::nullopt;
  }

  template <typename Wanted>
  bool Any(Wanted wanted) const {
    return std::any_of(open_.begin(), open_.end(),
                       [&](const auto& one) { return wanted(one.second); });
  }

  // Calls visit(sequence, question) for those that are `wanted` now, oldest first, so that a seed
  // replays. `visit` may add and take questions.
  template <typename Wanted, typename Visit>
  void ForEach(Wanted wanted, Visit visit) {
    if (open_.empty()) return;
    std::vector<uint64_t> sequences;
    for (const auto& [sequence, question] : open_) {
      if (wanted(question)) sequences.push_back(sequence);
    }
    std::sort(sequences.begin(), sequences.end());
    for (const uint64_t sequence : sequences) {
      if (Question* question = Find(sequence)) visit(sequence, *question);
    }
  }
  template <typename Visit>
  void ForEach(Visit visit) {
    ForEach([](const Question&) { return true; }, visit);
  }

 private:
  uint64_t last_sequence_;
  absl::flat_hash_map<uint64_t, Question> open_;
};

}  // namespace keelson::server
