#include "server/node/key_fetcher.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/apply/likely_key.h"

namespace keelson::server {

// A fetch that hits the cache is wasted, and costs about a sixteenth of one that misses.
void KeyFetcher::NoteLookups(uint64_t all, uint64_t cold) {
  constexpr uint64_t kHitsPerMiss = 16;
  constexpr uint64_t kMaxCredit = 4096;
  credit_ += cold * kHitsPerMiss;
  credit_ = std::min(credit_ - std::min(credit_, all), kMaxCredit);
}

// Several jobs let the lane's threads wait for the disk side by side.
void KeyFetcher::Fetch(const std::vector<raft::Entry>& entries, const storage::ReadViewPtr& view) {
  constexpr size_t kJobEntries = 16;
  constexpr size_t kJobBytes = 32 << 10;
  std::vector<raft::Entry> job;
  size_t bytes = 0;
  for (const raft::Entry& entry : entries) {
    if (entry.type != raft::EntryType::kNormal) continue;
    bytes += job.emplace_back(entry).bytes().size();
    if (job.size() < kJobEntries && bytes < kJobBytes) continue;
    StartJob(std::exchange(job, {}), view);
    bytes = 0;
  }
  if (!job.empty()) StartJob(std::move(job), view);
}

void KeyFetcher::StartJob(std::vector<raft::Entry> entries, const storage::ReadViewPtr& view) {
  struct Lookups {
    uint64_t all = 0;
    uint64_t cold = 0;
  };
  running_.push_back(entries.front().index);
  RunBeside(
      runner_, Runner::Lane::kFetch, lifetime_,
      [entries = std::move(entries), view] {
        std::vector<std::string> keys;
        for (const raft::Entry& entry : entries)
          ForEachLikelyKey(entry.bytes(),
                           [&keys](std::string_view key) { keys.emplace_back(key); });
        return Lookups{std::max(entries.size(), keys.size()),
                       view->Fetch(std::vector<std::string_view>(keys.begin(), keys.end()))};
      },
      [this](Lookups lookups) {
        running_.pop_front();
        idle_ticks_ = 0;
        NoteLookups(lookups.all, lookups.cold);
      });
}

size_t KeyFetcher::ReadyAfter(raft::Index applied) const {
  if (running_.empty() || hangs() || running_.front() <= applied) return SIZE_MAX;
  return running_.front() - applied - 1;
}

}  // namespace keelson::server
