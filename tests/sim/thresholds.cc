#include "tests/sim/thresholds.h"

#include <bit>
#include <chrono>
#include <cstdint>

namespace keelson::sim {
namespace {

// Replaces one value in three by a number from `min` to `max`. Small ones are the likeliest.
class Shrinker {
 public:
  explicit Shrinker(Dice& dice) : dice_(dice) {}

  uint64_t Draw(uint64_t min, uint64_t max) const {
    const uint64_t span = (max - min) >> dice_.Below(std::bit_width(max - min));
    return min + dice_.Below(span + 1);
  }
  template <typename Number>
  void operator()(Number& value, uint64_t min, uint64_t max) const {
    if (dice_.OneIn(3)) value = static_cast<Number>(Draw(min, max));
  }
  void operator()(Duration& value, Duration min, Duration max) const {
    if (dice_.OneIn(3)) value = dice_.Between(min, max);
  }

 private:
  Dice& dice_;
};

void ShrinkStore(const Shrinker& shrink, server::NodeOptions& node) {
  storage::MvccOptions& store = node.thresholds.store;
  shrink(store.file_bytes, 4096, 65536);
  shrink(store.block_bytes, 64, 1024);
  shrink(store.compact_at_l0_files, 2, 3);
  shrink(store.count_bucket_keys, 4, 16);
  shrink(store.timed_slice_keys, 1, 8);
  shrink(store.much_unflushed_bytes, 1, 65536);
  shrink(store.min_deletions, 1, 4);
  shrink(store.large_value_bytes, 1, 16);
  shrink(store.recent_leases, 1, 4);
  shrink(node.spill_bytes, 1, 4096);
  shrink(node.gap_records, 1, 4);
  shrink(node.gap_bytes, 256, 8192);
}

void ShrinkWatches(const Shrinker& shrink, server::WatchOptions& watch) {
  shrink(watch.ring_bytes, 1, 16384);
  shrink(watch.batch_bytes, 1, 4096);
  shrink(watch.batch_changes, 1, 8);
  shrink(watch.group_watchers, 1, 3);
  shrink(watch.groups, 1, 2);
  shrink(watch.units_per_turn, 1, 200);
  shrink(watch.slices_per_turn, 1, 4);
  shrink(watch.many_changes, 1, 8);
  shrink(watch.group_span, 1, 20);
}

void ShrinkNode(const Shrinker& shrink, server::NodeOptions& node) {
  using std::chrono::seconds;
  server::Thresholds& thresholds = node.thresholds;
  shrink(thresholds.core.max_inflight_messages, 2, 16);
  shrink(thresholds.core.memory_log_bytes, 1024, 16384);
  shrink(thresholds.state_check.pairs.pairs, 1, 16);
  shrink(thresholds.state_check.pairs.bytes, 64, 4096);
  shrink(thresholds.state_check.changes, 1, 64);
  shrink(thresholds.many_changes, 1, 8);
  shrink(thresholds.leases_per_entry, 1, 3);
  shrink(thresholds.kept_range_bytes, 1, 4096);
  shrink(thresholds.puts_in_an_entry, 2, 3);
  shrink(thresholds.gets_in_a_batch, 1, 3);
  shrink(thresholds.max_gets_on_lane, 1, 3);
  shrink(thresholds.verify_bytes, 1, 16384);
  shrink(thresholds.log_mark_bytes, 1, 4096);
  shrink(thresholds.snapshot_sync_bytes, 256, 4096);
  shrink(thresholds.lease_work.expiries, 2, 8);
  shrink(thresholds.lease_work.checkpoints, 1, 4);
  shrink(thresholds.log_repair.request_entries, 1, 8);
  shrink(thresholds.log_repair.response_bytes, 1, 4096);
  shrink(node.apply.packed_bytes, 1, 256);
  shrink(node.apply.bytes, 1, 4096);
  shrink(node.apply.work, 1, 64);
  shrink(node.keep_log_bytes, 32768, 131072);
  shrink(node.max_pending_writes, 8, 64);
  shrink(node.stall_timeout, seconds(2), seconds(5));
  shrink(node.resume_snapshot_within, seconds(1), seconds(10));
  shrink(node.forget_repairs_after, seconds(1), seconds(10));
}

void ShrinkPort(const Shrinker& shrink, server::zookeeper::Options& port) {
  shrink(port.max_queued_requests, 1, 8);
  shrink(port.max_queued_bytes, 1, 512);
  shrink(port.outbox_high_water, 1, 512);
  shrink(port.requests_per_run, 1, 4);
  shrink(port.max_reads_in_entry, 0, 3);
  shrink(port.reap_interval, std::chrono::seconds(1), std::chrono::seconds(5));
  shrink(port.max_entry_operations, 1, 6);
  shrink(port.max_entry_bytes, 1, 256);
  shrink(port.watches_per_step, 1, 2);
  shrink(port.memory_step, 1, 128);
}

server::BudgetOptions SmallBudget(const Shrinker& shrink) {
  return {.memory_bytes = shrink.Draw(512, 65536),
          .small_bytes = shrink.Draw(16, 2048),
          .reserve_bytes = shrink.Draw(1, 4096),
          .turn_nanos = shrink.Draw(200, 8000),
          .write_window = 1024 * shrink.Draw(1, 256)};
}

}  // namespace

void ShrinkThresholds(Dice& dice, SimMember& member) {
  server::NodeOptions& node = member.next_options();
  const Shrinker shrink(dice);
  ShrinkStore(shrink, node);
  ShrinkWatches(shrink, node.thresholds.watch);
  ShrinkNode(shrink, node);
  ShrinkPort(shrink, member.zookeeper_options());
  // The limits of memory take effect only together, so all are shrunk or none.
  if (dice.OneIn(2)) member.budget_options() = SmallBudget(shrink);
}

}  // namespace keelson::sim
