#include "cluster/control/range_cache.h"

#include <algorithm>
#include <iterator>

#include "base/await.h"
#include "client/keelson/range_reader.h"

namespace keelson::control {
namespace {

client::Future<RangeCache::Pairs> ReadAllPages(client::RangeReader* reader) {
  RangeCache::Pairs pairs;
  while (!reader->done()) {
    KEELSON_AWAIT_VALUE(page, reader->NextAsync());
    std::ranges::move(page, std::back_inserter(pairs));
  }
  co_return std::move(pairs);
}

// Copies the values that have not changed into `listed`, and returns the other pairs.
std::vector<client::KeyValue*> CopyKnownValues(const RangeCache::Pairs& known,
                                               RangeCache::Pairs* listed) {
  std::vector<client::KeyValue*> changed;
  for (client::KeyValue& pair : *listed) {
    const auto old = std::ranges::lower_bound(known, pair.key, {}, &client::KeyValue::key);
    if (old != known.end() && old->key == pair.key && old->mod_revision == pair.mod_revision) {
      pair.value = old->value;
    } else {
      changed.push_back(&pair);
    }
  }
  return changed;
}

}  // namespace

client::Future<RangeCache::Pairs> RangeCache::Read(client::Kv kv, client::KeyRange range,
                                                   int64_t revision, client::CallOptions call) {
  constexpr size_t kMaxSingleReads = 4;  // One request for the range is faster than more.
  if (const std::shared_ptr<const Pairs> known = Find(range)) {
    client::RangeReader keys(kv, range, {.revision = revision, .keys_only = true}, call);
    KEELSON_AWAIT_VALUE(listed, ReadAllPages(&keys));
    std::vector<client::KeyValue*> changed = CopyKnownValues(*known, &listed);
    const client::GetOptions at{.revision = keys.revision()};
    for (; !changed.empty() && changed.size() <= kMaxSingleReads; changed.pop_back()) {
      KEELSON_AWAIT_VALUE(one, kv.GetAsync(client::KeyRange::Key(changed.back()->key), at, call));
      if (one.kvs.empty()) break;  // The store was restored meanwhile.
      *changed.back() = std::move(one.kvs[0]);
    }
    if (changed.empty()) co_return KeepIfLarge(range, std::move(listed));
  }

  client::RangeReader reader(kv, range, {.revision = revision}, call);
  KEELSON_AWAIT_VALUE(pairs, ReadAllPages(&reader));
  co_return KeepIfLarge(range, std::move(pairs));
}

std::shared_ptr<const RangeCache::Pairs> RangeCache::Find(const client::KeyRange& range) {
  const std::lock_guard lock(mutex_);
  const auto found = ranges_.find({range.begin(), range.end(), range.glob()});
  return found != ranges_.end() ? found->second : nullptr;
}

RangeCache::Pairs RangeCache::KeepIfLarge(const client::KeyRange& range, Pairs pairs) {
  constexpr size_t kWorthAnotherRequest = 4096;
  size_t bytes = 0;
  for (const client::KeyValue& pair : pairs) bytes += pair.value.size();
  if (bytes < kWorthAnotherRequest) return pairs;
  const std::lock_guard lock(mutex_);
  ranges_[{range.begin(), range.end(), range.glob()}] = std::make_shared<const Pairs>(pairs);
  return pairs;
}

}  // namespace keelson::control
