// Keeps a command from downloading the same large records again.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "client/keelson/kv.h"

namespace keelson::control {

// Any thread may use it. It outlives its futures.
class RangeCache {
 public:
  using Pairs = std::vector<client::KeyValue>;

  // Yields what a RangeReader would. Of a large range that it has read before, it lists the keys,
  // and downloads only the values whose revisions differ.
  client::Future<Pairs> Read(client::Kv kv, client::KeyRange range, int64_t revision,
                             client::CallOptions call);

 private:
  std::shared_ptr<const Pairs> Find(const client::KeyRange& range);
  Pairs KeepIfLarge(const client::KeyRange& range, Pairs pairs);

  std::mutex mutex_;
  // By the bounds and the pattern.
  std::map<std::array<std::string, 3>, std::shared_ptr<const Pairs>> ranges_;
};

}  // namespace keelson::control
