// Answers one Range request from a pinned view, in slices.
//
// Pairs that leave in the order of their keys are encoded as they are read. The first few megabytes
// are kept; of what follows only the size is noted, and it is read a second time when it is sent:
// the view cannot have changed, and a client that reads slowly holds no memory. Other orders need
// all keys (with a limit, the first of them) before a pair can leave; see PairSorter.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd/rpc.pb.h"
#include "server/v3/answer_source.h"
#include "server/v3/pair_sorter.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server {

class RangeReader final : public AnswerSource {
 public:
  // Bytes of encoded pairs that are kept before the first part is sent.
  static constexpr size_t kKeepBytes = 4 << 20;
  // A request whose sorts need more memory is refused.
  static constexpr size_t kMaxSortBytes = 128 << 20;

  // REQUIRES: Validate(request) is OK. With a `filter`, only the keys that pass it exist.
  RangeReader(storage::ReadViewPtr view, etcdserverpb::RangeRequest request,
              size_t keep_bytes = kKeepBytes, storage::ReadView::KeyFilter filter = nullptr);
  ~RangeReader() override;

  absl::StatusOr<bool> Measure(const storage::SliceBudget& budget) override;
  // What measuring has cost so far, in keys read.
  uint64_t work() const { return 1 + read_ + (counted_apart_ ? kCountWork : 0); }
  size_t held_bytes() const override { return sorter_ ? sorter_->held_bytes() : kept_bytes_; }
  size_t size() const override;
  absl::StatusOr<Part> NextPart(const storage::SliceBudget& budget) override;

  // Pairs of the range, those beyond the limit too. REQUIRES: Measure returned true.
  int64_t count() const { return *count_; }

 private:
  // Counting without reading costs about as much as reading so many keys.
  static constexpr uint64_t kCountWork = 64;

  absl::Status Begin();
  absl::StatusOr<std::unique_ptr<storage::RangeCursor>> OpenCursor(std::string_view from) const;
  bool Exists(std::string_view key) const { return !filter_ || filter_(key); }
  bool ReadEnough() const;
  absl::Status ReadSlice(const storage::SliceBudget& budget);
  void Take(const storage::KeyValueRef& pair);
  void Keep(const storage::KeyValueRef& pair);
  absl::StatusOr<bool> CountSlice(const storage::SliceBudget& budget);
  void Conclude();
  std::string Facts() const;
  absl::StatusOr<Part> ReadAgain(const storage::SliceBudget& budget);
  absl::StatusOr<Part> EncodeSome(const storage::SliceBudget& budget);

  const storage::ReadViewPtr view_;
  const etcdserverpb::RangeRequest request_;
  const storage::KeyRange range_;
  const size_t keep_bytes_;
  const storage::ReadView::KeyFilter filter_;
  const bool in_key_order_;
  const uint64_t limit_;    // of pairs; 0: none
  const uint64_t to_read_;  // keys that tell all; 0: every key of the range

  // Measuring.
  bool begun_ = false;
  std::unique_ptr<storage::RangeCursor> cursor_;
  std::unique_ptr<storage::SlicedResult<int64_t>> counter_;
  std::optional<int64_t> count_;
  bool counted_apart_ = false;
  uint64_t read_ = 0;   // keys seen
  uint64_t taken_ = 0;  // pairs of the answer
  size_t pairs_bytes_ = 0;
  bool more_ = false;
  bool measured_ = false;

  // In key order: what is kept, and where reading again begins (nullopt: everything is kept).
  std::vector<std::shared_ptr<std::string>> kept_;
  size_t kept_out_ = 0;  // pieces handed out
  size_t kept_bytes_ = 0;
  std::optional<std::string> again_from_;
  // In another order.
  std::optional<PairSorter> sorter_;

  // Handing out.
  bool facts_out_ = false;
  size_t out_bytes_ = 0;  // of pairs
};

}  // namespace keelson::server
