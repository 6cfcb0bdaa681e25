// Sorts the pairs of a range in slices, with a heap whose top is the last pair of the response.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>

#include "absl/status/status.h"
#include "proto/etcd/rpc.pb.h"
#include "storage/mvcc/types.h"

namespace keelson::server {

// Returns the refusal of a request whose sorts hold `bytes`, if that is more than `max_bytes`.
absl::Status CheckSortBytes(size_t bytes, size_t max_bytes);

// Call Add for all pairs, then Sort until it returns true, and then TakeFirst.
class PairSorter {
 public:
  struct Entry {
    storage::KeyValue pair;
    uint32_t field_bytes = 0;  // In the response.
    bool lacks_value = false;  // The caller must read the value again.
  };

  // Beyond `keep_bytes` it keeps values only to sort by them. `request` outlives it.
  PairSorter(const etcdserverpb::RangeRequest& request, size_t keep_bytes)
      : request_(request), keep_bytes_(keep_bytes) {}

  void Add(const storage::KeyValueRef& pair);
  // 0 means no limit.
  bool Sort(uint64_t max_steps);
  bool empty() const { return entries_.empty(); }
  Entry TakeFirst();

  // Whether the request's limit has excluded a pair.
  bool has_more() const { return has_more_; }
  size_t field_bytes() const { return field_bytes_; }
  size_t held_bytes() const { return held_bytes_; }

 private:
  auto Order() const;
  static size_t BytesOf(const Entry& entry) {
    return sizeof(Entry) + entry.pair.key.size() + entry.pair.value.size();
  }

  const etcdserverpb::RangeRequest& request_;
  const size_t keep_bytes_;
  std::deque<Entry> entries_;
  size_t sorted_ = 0;  // The entries behind the heap.
  size_t field_bytes_ = 0;
  size_t held_bytes_ = 0;
  bool has_more_ = false;
};

}  // namespace keelson::server
