#include "server/node/cluster_clock.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "proto/keelson/entry.pb.h"

namespace keelson::server {
namespace {

constexpr char kEntryTimeTag = v1::LogEntry::kTimeMsFieldNumber << 3;  // a varint

}  // namespace

void ClusterClock::OnReport(raft::NodeId peer, int64_t wall_ms) {
  offsets_[peer] = std::clamp<int64_t>(wall_ms, 0, INT64_MAX / 2) - MonotonicMs();
}

void ClusterClock::Update(const raft::NodeSet& voters) {
  std::vector<int64_t> known;
  for (const auto& [peer, offset] : offsets_) {
    if (voters.contains(peer)) known.push_back(offset);
  }
  const size_t majority = voters.size() / 2 + 1;
  has_majority_ = known.size() >= majority;
  if (!has_majority_) return;
  std::sort(known.begin(), known.end());
  low_ = known[known.size() - majority];
  high_ = known[majority - 1];
}

bool ClusterClock::TakeReportDue() {
  if (loop_->Now() < report_due_) return false;
  report_due_ = loop_->Now() + kReportEvery;
  return true;
}

int64_t ClusterClock::NowMs() const {
  int64_t now = loop_->WallMillis();
  if (has_majority_) {
    const int64_t agreed = std::clamp(now, MonotonicMs() + low_, MonotonicMs() + high_);
    if (std::abs(agreed - now) > kToleranceMs) now = agreed;
  }
  return std::max<int64_t>(now, 1);
}

const std::string& ClusterClock::EncodedNow() const {
  if (const int64_t now = NowMs(); std::exchange(encoded_ms_, now) != now) {
    encoded_.assign(1, kEntryTimeTag);
    AppendVarint(static_cast<uint64_t>(now), &encoded_);
  }
  return encoded_;
}

int64_t DecodeEntryTime(std::string_view entry) {
  if (!entry.starts_with(kEntryTimeTag)) return 0;
  entry.remove_prefix(1);
  uint64_t time_ms = 0;
  return TakeVarint(&entry, &time_ms) ? static_cast<int64_t>(time_ms) : 0;
}

std::shared_ptr<const std::string> WithEntryTime(std::shared_ptr<const std::string> entry,
                                                 std::string_view encoded_time) {
  if (entry->starts_with(encoded_time)) return entry;
  std::string_view rest = *entry;
  if (rest.starts_with(kEntryTimeTag)) {
    std::string_view after = rest.substr(1);
    if (uint64_t earlier = 0; TakeVarint(&after, &earlier)) rest = after;
  }
  auto stamped = std::make_shared<std::string>();
  stamped->reserve(encoded_time.size() + rest.size());
  stamped->append(encoded_time).append(rest);
  return stamped;
}

}  // namespace keelson::server
