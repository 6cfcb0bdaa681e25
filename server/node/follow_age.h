// The anchor of a cluster that follows another one: a moment of this member's clock such that every
// write that the source had acknowledged before it is applied here.
//
// kvctl writes a beat, waits for the response, and then reads the source's revision. When that
// revision is copied, it reports the beat as reached. An anchor of this member (freshness.h) from
// before it had applied the beat is earlier than the beat's response, and so earlier than that
// read. No two clocks are compared. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "server/apply/cluster_facts.h"

namespace keelson::server {

class FollowAge {
 public:
  // `own` is this member's anchor for the state that has `facts`. Returns nothing while the anchor
  // is unknown.
  std::optional<uint64_t> Anchor(std::optional<uint64_t> own, const FollowFacts& facts) {
    if (facts.is_primary()) return own;
    if (own) Note({facts.beats, *own});
    if (facts.reached_beat == 0) reached_.reset();
    for (; !samples_.empty() && samples_.front().beats < facts.reached_beat; samples_.pop_front())
      reached_ = samples_.front().anchor;
    return reached_;
  }

 private:
  struct Sample {
    uint64_t beats = 0;  // applied at the time of the anchor
    uint64_t anchor = 0;
  };
  static constexpr size_t kMaxSamples = 1024;

  // Losing a sample only makes the anchor older.
  void Note(const Sample& sample) {
    if (!samples_.empty() &&
        (samples_.back().beats >= sample.beats || samples_.size() == kMaxSamples)) {
      samples_.pop_back();
    }
    samples_.push_back(sample);
  }

  std::deque<Sample> samples_;
  std::optional<uint64_t> reached_;
};

}  // namespace keelson::server
