#include "server/v3/range_limit.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/glob.h"
#include "server/access/pattern.h"
#include "server/access/ranges.h"
#include "server/apply/range_answer.h"
#include "server/budget/client_runner.h"
#include "server/node/node.h"
#include "server/v3/read_answer.h"

namespace keelson::server {
namespace {

// Counted for each key, beside its bytes.
constexpr int64_t kHeldKeyOverhead = 256;

struct HeldRange {
  storage::KeyRange range;
  std::optional<Glob> glob = {};
  int64_t revision = 0;
  uint64_t keys_left = UINT64_MAX;
};
using HeldRanges = std::vector<HeldRange>;

void AddHeldRanges(const etcdserverpb::DeleteRangeRequest& request, HeldRanges& ranges) {
  if (!request.keelson_glob().empty()) {
    ranges.push_back({RangeOf(request), *Glob::Parse(request.keelson_glob())});
  } else if (!request.range_end().empty()) {
    ranges.push_back({RangeOf(request)});
  }
}

void AddHeldRanges(const etcdserverpb::RangeRequest& request, HeldRanges& ranges) {
  if (request.range_end().empty() || request.count_only()) return;
  const uint64_t limit = KeysToRead(request);
  ranges.push_back({.range = ToRange(request.key(), request.range_end()),
                    .revision = request.revision(),
                    .keys_left = limit == 0 ? UINT64_MAX : limit});
}

// Both branches count, because only apply knows which one runs.
void AddHeldRanges(const etcdserverpb::TxnRequest& request, HeldRanges& ranges) {
  for (const auto& compare : request.compare()) {
    if (!compare.range_end().empty())
      ranges.push_back({ToRange(compare.key(), compare.range_end())});
  }
  for (const auto* const branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_delete_range()) AddHeldRanges(op.request_delete_range(), ranges);
      if (op.has_request_range()) AddHeldRanges(op.request_range(), ranges);
      if (op.has_request_txn()) AddHeldRanges(op.request_txn(), ranges);
    }
  }
}

template <typename Request>
HeldRanges HeldRangesOf(const Request& request) {
  HeldRanges ranges;
  AddHeldRanges(request, ranges);
  return ranges;
}

}  // namespace

// Any thread, one at a time.
class RangeLimit::Meter {
 public:
  Meter(Node& node, HeldRanges ranges)
      : view_(node.View()), ranges_(std::move(ranges)), limit_(node.options().max_delete_bytes) {
    Step(kReadOnLoop);
  }

  bool done() const { return ranges_.empty() || !status_.ok(); }
  const absl::Status& status() const { return status_; }

  void Step(const storage::SliceBudget& budget) {
    if (done()) return;
    HeldRange& held = ranges_.back();
    if (cursor_ == nullptr) {
      auto cursor = view_->Range(held.range, {.revision = held.revision});
      if (!cursor.ok()) return ranges_.pop_back();  // Apply reports a wrong revision.
      cursor_ = *std::move(cursor);
    }
    status_ = cursor_->Visit(budget, [&](const storage::KeyValueRef& pair) {
      if (held.keys_left == 0 || (held.glob && !held.glob->Matches(pair.key))) return;
      --held.keys_left;
      bytes_ += static_cast<int64_t>(pair.key.size() + pair.value.size()) + kHeldKeyOverhead;
    });
    if (bytes_ > limit_) {
      // The client library recognizes this refusal by its first words.
      status_ = absl::ResourceExhaustedError(absl::StrCat(
          "the ranges of this write hold more than ", limit_,
          " bytes (--max-delete-bytes); use smaller ranges, or `kvctl del --in-parts`"));
    }
    if (!cursor_->done() && held.keys_left > 0) return;
    cursor_ = nullptr;
    ranges_.pop_back();
  }

 private:
  const storage::ReadViewPtr view_;
  HeldRanges ranges_;
  const int64_t limit_;
  std::unique_ptr<storage::RangeCursor> cursor_;  // of the last range
  int64_t bytes_ = 0;
  absl::Status status_;
};

bool RangeLimit::IsInForce() const {
  return node_.options().max_delete_bytes >= 0 &&
         node_.store().db_size() > node_.options().limit_deletes_above_bytes;
}

bool RangeLimit::Concerns(const etcdserverpb::DeleteRangeRequest& request) const {
  return IsInForce() && !HeldRangesOf(request).empty();
}

bool RangeLimit::Concerns(const etcdserverpb::TxnRequest& request) const {
  return IsInForce() && !HeldRangesOf(request).empty();
}

template <typename Request>
void RangeLimit::Check(const Request& request, const AccountPtr& account, Done done) {
  node_.WhenReadable([this, account, ranges = HeldRangesOf(request),
                      done = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok()) return done(status);
    Continue(std::make_shared<Meter>(node_, std::move(ranges)), account, std::move(done));
  });
}
template void RangeLimit::Check(const etcdserverpb::DeleteRangeRequest&, const AccountPtr&, Done);
template void RangeLimit::Check(const etcdserverpb::TxnRequest&, const AccountPtr&, Done);

void RangeLimit::Continue(const std::shared_ptr<Meter>& meter, const AccountPtr& account,
                          Done done) {
  if (meter->done()) return done(meter->status());
  ClientRunner runner(node_.runner(), account);
  RunBeside(
      runner, Runner::Lane::kRead, lifetime_,
      [meter] { meter->Step({.max_keys = 10'000, .max_bytes = 8 << 20, .max_micros = 10'000}); },
      [this, meter, account, done = std::move(done)]() mutable {
        Continue(meter, account, std::move(done));
      });
}

}  // namespace keelson::server
