#include "server/zookeeper/slow_metrics.h"

#include <utility>

#include "base/try.h"
#include "proto/keelson/zookeeper_keys.h"
#include "server/node/node.h"

namespace keelson::server::zookeeper {

// Counts the nodes on the leases of all sessions.
class SlowMetricsReader::EphemeralCount {
 public:
  explicit EphemeralCount(storage::ReadViewPtr view) : view_(std::move(view)) {}

  // Returns whether the count is complete.
  absl::StatusOr<bool> Step() {
    constexpr int kVisits = 32;
    constexpr storage::SliceBudget kVisit{.max_keys = 128};
    if (sessions_ == nullptr) {
      KEELSON_TRY_VALUE(cursor, view_->Range(storage::KeyRange::Prefix(zookeeper_keys::kSessions)));
      sessions_ = std::move(cursor);
    }
    for (int visit = 0; visit < kVisits; ++visit) {
      if (keys_ != nullptr && !keys_->done()) {
        KEELSON_TRY(keys_->Visit(kVisit, [this](std::string_view key) {
          if (key.starts_with(zookeeper_keys::kStat)) ++nodes_;
        }));
      } else if (!leases_.empty()) {
        keys_ = view_->LeaseKeys(leases_.back());
        leases_.pop_back();
      } else if (!sessions_->done()) {
        KEELSON_TRY(
            sessions_->Visit(kVisit, [this](const auto& pair) { leases_.push_back(pair.lease); }));
      } else {
        return true;
      }
    }
    return false;
  }

  uint64_t nodes() const { return nodes_; }

 private:
  const storage::ReadViewPtr view_;
  std::unique_ptr<storage::RangeCursor> sessions_;
  std::vector<int64_t> leases_;
  std::unique_ptr<storage::LeaseKeyCursor> keys_;
  uint64_t nodes_ = 0;
};

void SlowMetricsReader::Read(Done done) {
  waiting_.push_back(std::move(done));
  if (waiting_.size() == 1) ReadSlice(std::make_shared<EphemeralCount>(node_.View()));
}

void SlowMetricsReader::ReadSlice(const std::shared_ptr<EphemeralCount>& count) {
  RunBeside(
      node_.runner(), Runner::Lane::kRead, lifetime_,
      [count, open_files = options_.open_files]() -> std::optional<SlowMetrics> {
        const absl::StatusOr<bool> is_complete = count->Step();
        if (is_complete.ok() && !*is_complete) return std::nullopt;
        SlowMetrics metrics;
        if (is_complete.ok()) metrics.ephemerals = count->nodes();
        if (open_files) metrics.files = open_files();
        return metrics;
      },
      [this, count](const std::optional<SlowMetrics>& metrics) {
        if (!metrics) return ReadSlice(count);
        for (const Done& done : std::exchange(waiting_, {})) done(*metrics);
      });
}

}  // namespace keelson::server::zookeeper
