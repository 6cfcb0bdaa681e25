#include "server/apply/deleted_pairs.h"

#include <algorithm>

#include "server/apply/range_answer.h"

namespace keelson::server {

void DeletedPairs::Add(const storage::KeyValueRef& pair) {
  if (response_bytes_ <= options_.response_bytes) {
    response_bytes_ += pair.key.size() + pair.value.size();
    return FillKeyValue(pair, true, response_->add_prev_kvs());
  }
  if (!options_.wants_rest) return;
  if (rest_ == nullptr) {
    // A string that grows is in memory twice for a moment, while unused pages cost nothing.
    constexpr uint64_t kMostReserved = 256 << 20;
    rest_ = std::make_shared<std::string>();
    rest_->reserve(std::min(options_.store_bytes, kMostReserved));
  }
  etcdserverpb::DeleteRangeResponse one;
  FillKeyValue(pair, true, one.add_prev_kvs());
  one.AppendToString(rest_.get());
}

}  // namespace keelson::server
