#include "server/access/key_set.h"

#include <iterator>

namespace keelson::server {
namespace {

// Of two ends the later one.
std::optional<std::string> Later(const std::optional<std::string>& a,
                                 const std::optional<std::string>& b) {
  if (!a || !b) return std::nullopt;
  return *a < *b ? b : a;
}

}  // namespace

void KeySet::Add(const storage::KeyRange& range) {
  if (range.empty()) return;
  std::string begin = range.begin;
  std::optional<std::string> end = range.end;
  auto next = parts_.upper_bound(begin);
  if (next != parts_.begin()) {
    const auto before = std::prev(next);
    if (!before->second || *before->second >= begin) next = before;
  }
  // What it touches becomes one with it.
  while (next != parts_.end() && (!end || next->first <= *end)) {
    if (next->first < begin) begin = next->first;
    end = Later(end, next->second);
    next = parts_.erase(next);
  }
  parts_[begin] = end;
}

void KeySet::Add(const KeySet& other) {
  for (const auto& [begin, end] : other.parts_) Add(storage::KeyRange{begin, end});
}

bool KeySet::Covers(const storage::KeyRange& range) const {
  const auto behind = parts_.upper_bound(range.begin);
  if (behind == parts_.begin()) return false;
  const std::optional<std::string>& end = std::prev(behind)->second;
  if (!end) return true;
  if (range.empty()) return range.begin < *end;
  return range.end && *range.end <= *end;
}

std::optional<std::string> KeySet::NextInside(const std::string& from) const {
  if (Covers(storage::KeyRange::Single(from))) return from;
  const auto next = parts_.upper_bound(from);
  return next == parts_.end() ? std::nullopt : std::optional(next->first);
}

std::optional<std::string> KeySet::NextOutside(const std::string& from) const {
  if (!Covers(storage::KeyRange::Single(from))) return from;
  return std::prev(parts_.upper_bound(from))->second;
}

}  // namespace keelson::server
