#include "server/apply/compare.h"

#include <cstdint>
#include <optional>

#include "base/try.h"
#include "proto/etcd/rpc.pb.h"
#include "server/access/ranges.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

using etcdserverpb::Compare;

int Order(int64_t a, int64_t b) { return a < b ? -1 : (a > b ? 1 : 0); }

// An operand that is unset or does not fit the target counts as 0 or empty: protobuf's getters of a
// oneof give just that.
int OrderOf(const Compare& compare, const storage::KeyValueRef& kv) {
  switch (compare.target()) {
    case Compare::VERSION:
      return Order(kv.version, compare.version());
    case Compare::CREATE:
      return Order(kv.create_revision, compare.create_revision());
    case Compare::MOD:
      return Order(kv.mod_revision, compare.mod_revision());
    case Compare::VALUE:
      return kv.value.compare(compare.value());
    case Compare::LEASE:
      return Order(kv.lease, compare.lease());
    default:
      return 0;
  }
}

}  // namespace

bool HoldsFor(const Compare& compare, const storage::KeyValueRef* kv) {
  static constexpr storage::KeyValueRef kMissing;
  if (kv == nullptr && compare.target() == Compare::VALUE) return false;
  const int order = OrderOf(compare, kv != nullptr ? *kv : kMissing);
  switch (compare.result()) {
    case Compare::EQUAL:
      return order == 0;
    case Compare::NOT_EQUAL:
      return order != 0;
    case Compare::GREATER:
      return order > 0;
    case Compare::LESS:
      return order < 0;
    default:
      return true;
  }
}

absl::StatusOr<bool> Holds(const Compare& compare, storage::ApplyBatch& batch) {
  if (compare.range_end().empty()) {
    const auto kv = batch.Get(compare.key());
    if (!kv.ok()) return kv.status();
    return HoldsFor(compare, kv->get());
  }
  std::optional<bool> holds;
  KEELSON_TRY(batch.ForEach(ToRange(compare.key(), compare.range_end()),
                            [&](const storage::KeyValueRef& pair) {
                              holds = holds.value_or(true) && HoldsFor(compare, &pair);
                              return absl::OkStatus();
                            }));
  return holds.value_or(HoldsFor(compare, nullptr));
}

}  // namespace keelson::server
