#include "storage/mvcc/gaps.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "base/check.h"

namespace keelson::storage {
namespace {

constexpr uint64_t kGapOverheadBytes = 160;
constexpr uint64_t kNotedOverheadBytes = 64;
constexpr uint64_t kLogShare = 8;  // The log takes an eighth of the bytes that the gaps may take.

}  // namespace

void Gaps::Reset(int64_t revision) {
  const std::lock_guard lock(mutex_);
  gaps_.clear();
  log_.clear();
  bytes_ = log_bytes_ = 0;
  logged_after_ = revision;
}

void Gaps::Note(std::string_view key, bool exists, int64_t revision) {
  const std::lock_guard lock(mutex_);
  KEELSON_CHECK(log_.empty() || log_.back().revision <= revision, "commits are noted in order");
  log_.push_back({std::string(key), exists, revision});
  log_bytes_ += kNotedOverheadBytes + key.size();
  Follow(log_.back());
  Shrink();
  for (; log_bytes_ > max_bytes_ / kLogShare; log_.pop_front()) {
    log_bytes_ -= kNotedOverheadBytes + log_.front().key.size();
    logged_after_ = std::max(logged_after_, log_.front().revision);
  }
}

void Gaps::Learn(std::string_view begin, std::string_view end, int64_t revision, uint64_t remains) {
  const std::lock_guard lock(mutex_);
  if (revision < logged_after_ || begin >= end) return;
  Join(std::string(begin), {std::string(end), revision, remains});
  for (auto change = FirstAfter(revision); change != log_.end(); ++change) {
    if (begin <= change->key && change->key < end) Follow(*change);
  }
  Shrink();
}

std::optional<std::string> Gaps::Skip(std::string_view from, int64_t revision,
                                      uint64_t min_remains) const {
  const std::lock_guard lock(mutex_);
  const auto after = gaps_.upper_bound(from);
  if (after == gaps_.begin()) return std::nullopt;
  const Gap& gap = std::prev(after)->second;
  if (gap.end <= from || gap.remains < min_remains) return std::nullopt;
  if (gap.since <= revision) return gap.end;
  if (revision < logged_after_) return std::nullopt;
  // A key of the gap that existed at `revision` has been deleted since.
  std::string_view first = gap.end;
  for (auto change = FirstAfter(revision); change != log_.end(); ++change) {
    if (!change->exists && from <= change->key && change->key < first) first = change->key;
  }
  return std::string(first);
}

std::deque<Gaps::Noted>::const_iterator Gaps::FirstAfter(int64_t revision) const {
  return std::partition_point(log_.begin(), log_.end(),
                              [revision](const Noted& one) { return one.revision <= revision; });
}

void Gaps::Follow(const Noted& change) {
  const std::string& key = change.key;
  const auto after = gaps_.upper_bound(key);
  const auto before = after == gaps_.begin() ? gaps_.end() : std::prev(after);
  if (!change.exists) {
    const bool touches = (before != gaps_.end() && before->second.end >= key) ||
                         (after != gaps_.end() && after->first == key + '\0');
    if (touches) Join(key, {key + '\0', change.revision, 1});
    return;
  }
  if (before == gaps_.end() || before->second.end <= key) return;
  std::string begin = before->first;
  Gap gap = before->second;
  Erase(before);
  const uint64_t half = gap.remains / 2;
  Insert(std::move(begin), {key, gap.since, gap.remains - half});
  Insert(key + '\0', {std::move(gap.end), gap.since, half});
}

// Merges `gap` with all gaps that it overlaps or touches.
void Gaps::Join(std::string begin, Gap gap) {
  auto other = gaps_.upper_bound(begin);
  if (other != gaps_.begin() && std::prev(other)->second.end >= begin) --other;
  for (; other != gaps_.end() && other->first <= gap.end; other = Erase(other)) {
    if (other->first < begin) begin = other->first;
    if (other->second.end > gap.end) gap.end = other->second.end;
    gap.since = std::max(gap.since, other->second.since);
    gap.remains += other->second.remains;
  }
  Insert(std::move(begin), std::move(gap));
}

void Gaps::Insert(std::string begin, Gap gap) {
  if (begin >= gap.end) return;
  bytes_ += kGapOverheadBytes + begin.size() + gap.end.size();
  const bool added = gaps_.emplace(std::move(begin), std::move(gap)).second;
  KEELSON_CHECK(added, "gaps do not overlap");
}

Gaps::Map::iterator Gaps::Erase(Map::iterator gap) {
  bytes_ -= kGapOverheadBytes + gap->first.size() + gap->second.end.size();
  return gaps_.erase(gap);
}

// Drops the half of the gaps that saves readers the least.
void Gaps::Shrink() {
  while (bytes_ > max_bytes_) {
    std::vector<uint64_t> remains;
    remains.reserve(gaps_.size());
    for (const auto& [begin, gap] : gaps_) remains.push_back(gap.remains);
    const auto median = remains.begin() + (std::ssize(remains) - 1) / 2;
    std::nth_element(remains.begin(), median, remains.end());
    for (auto gap = gaps_.begin(); gap != gaps_.end();) {
      gap = gap->second.remains <= *median ? Erase(gap) : std::next(gap);
    }
  }
}

}  // namespace keelson::storage
