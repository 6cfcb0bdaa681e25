#include "server/v3/range_reader.h"

#include <algorithm>
#include <utility>

#include "base/call_check.h"
#include "server/access/pattern.h"
#include "server/apply/range_answer.h"
#include "server/v3/pair_encoding.h"

namespace keelson::server {
namespace {

// Pairs are gathered in pieces of this size: large enough to be sent by reference.
constexpr size_t kPieceBytes = 240 << 10;

}  // namespace

RangeReader::RangeReader(storage::ReadViewPtr view, etcdserverpb::RangeRequest request,
                         size_t keep_bytes, storage::ReadView::KeyFilter filter)
    : view_(std::move(view)),
      request_(std::move(request)),
      range_(RangeOf(request_)),
      keep_bytes_(keep_bytes),
      filter_(std::move(filter)),
      in_key_order_(IsKeyOrder(request_)),
      limit_(static_cast<uint64_t>(std::max<int64_t>(request_.limit(), 0))),
      to_read_(filter_ ? 0 : KeysToRead(request_)) {
  if (!in_key_order_) sorter_.emplace(request_, keep_bytes);
}

RangeReader::~RangeReader() = default;

absl::StatusOr<std::unique_ptr<storage::RangeCursor>> RangeReader::OpenCursor(
    std::string_view from) const {
  storage::RangeOptions options;
  options.revision = request_.revision();
  options.keys_only = !NeedsValues(request_);
  return view_->Range({std::string(from), range_.end}, options);
}

absl::Status RangeReader::Begin() {
  begun_ = true;
  if (auto status = view_->CheckRevision(request_.revision()); !status.ok()) return status;
  // With a filter, the count is known only after all keys were read.
  if (request_.count_only() && !filter_) return absl::OkStatus();
  if (range_.single() && !filter_) {
    const auto kv = view_->Get(range_.begin, request_.revision());
    if (!kv.ok()) return kv.status();
    count_ = *kv != nullptr ? 1 : 0;
    if (*kv == nullptr) return absl::OkStatus();
    const storage::KeyValueRef& pair = **kv;
    if (PassesFilter(request_, pair)) Take(pair);
    return absl::OkStatus();
  }
  auto cursor = OpenCursor(range_.begin);
  if (!cursor.ok()) return cursor.status();
  cursor_ = *std::move(cursor);
  return absl::OkStatus();
}

bool RangeReader::ReadEnough() const {
  return cursor_ == nullptr || cursor_->done() || (to_read_ != 0 && read_ >= to_read_) ||
         (in_key_order_ && more_ && !filter_);
}

absl::Status RangeReader::ReadSlice(const storage::SliceBudget& budget) {
  storage::SliceBudget slice = budget;
  if (to_read_ != 0) {
    const uint64_t left = to_read_ - read_;
    slice.max_keys = budget.max_keys == 0 ? left : std::min(budget.max_keys, left);
  }
  const auto status = cursor_->Visit(slice, [this](const storage::KeyValueRef& pair) {
    if (!Exists(pair.key)) return;
    ++read_;
    if (!request_.count_only() && PassesFilter(request_, pair)) Take(pair);
  });
  return status.ok() && sorter_ ? CheckSortBytes(held_bytes(), kMaxSortBytes) : status;
}

void RangeReader::Take(const storage::KeyValueRef& pair) {
  if (sorter_) return sorter_->Add(pair);
  if (limit_ != 0 && taken_ == limit_) {
    more_ = true;
    return;
  }
  ++taken_;
  storage::KeyValueRef shown = pair;
  if (request_.keys_only()) shown.value = {};
  pairs_bytes_ += PairFieldSize(shown);
  if (again_from_) return;
  if (kept_bytes_ >= keep_bytes_) {
    again_from_ = std::string(pair.key);
    return;
  }
  Keep(shown);
}

void RangeReader::Keep(const storage::KeyValueRef& pair) {
  const size_t piece_bytes = std::min(kPieceBytes, keep_bytes_ / 4);
  if (kept_.empty() || kept_.back()->size() >= piece_bytes) {
    const bool is_long = !kept_.empty();
    kept_.push_back(std::make_shared<std::string>());
    if (is_long) kept_.back()->reserve(piece_bytes + PairFieldSize(pair));
  }
  AppendPairField(pair, kept_.back().get());
  kept_bytes_ = pairs_bytes_;
}

absl::StatusOr<bool> RangeReader::CountSlice(const storage::SliceBudget& budget) {
  if (count_) return true;
  if (cursor_ != nullptr && cursor_->done()) {
    count_ = static_cast<int64_t>(read_);
    return true;
  }
  counted_apart_ = true;
  const int64_t revision = request_.revision();
  if (revision <= 0 || revision == view_->revision()) {
    const auto count = view_->Count(range_);
    if (!count.ok()) return count.status();
    count_ = *count;
    return true;
  }
  if (counter_ == nullptr) {
    auto counter = view_->CountAt(range_, revision);
    if (!counter.ok()) return counter.status();
    counter_ = *std::move(counter);
  }
  const auto count = counter_->Step(budget);
  if (!count.ok()) return count.status();
  if (count->has_value()) count_ = **count;
  return count_.has_value();
}

absl::StatusOr<bool> RangeReader::Measure(const storage::SliceBudget& budget) {
  if (measured_) return true;
  if (!begun_) {
    if (auto status = Begin(); !status.ok()) return status;
  }
  if (!ReadEnough()) {
    if (auto status = ReadSlice(budget); !status.ok()) return status;
    if (!ReadEnough()) return false;
  }
  const auto counted = CountSlice(budget);
  if (!counted.ok() || !*counted) return counted;
  if (sorter_ && !sorter_->Sort(budget.max_keys)) return false;
  Conclude();
  return true;
}

void RangeReader::Conclude() {
  measured_ = true;
  cursor_ = nullptr;
  counter_ = nullptr;
  if (!sorter_) return;
  more_ = sorter_->has_more();
  pairs_bytes_ = sorter_->field_bytes();
}

// All fields but the header and the pairs.
std::string RangeReader::Facts() const {
  etcdserverpb::RangeResponse response;
  response.set_more(more_);
  response.set_count(*count_);
  return response.SerializeAsString();
}

size_t RangeReader::size() const {
  if (!KEELSON_CALL_CHECK(measured_, "the answer is measured")) return 0;
  return Facts().size() + pairs_bytes_;
}

absl::StatusOr<AnswerSource::Part> RangeReader::NextPart(const storage::SliceBudget& budget) {
  if (!KEELSON_CALL_CHECK(measured_, "the answer is measured")) return BrokenCallError();
  if (!std::exchange(facts_out_, true)) return std::make_shared<const std::string>(Facts());
  if (out_bytes_ == pairs_bytes_) return Part();
  Part part;
  if (kept_out_ < kept_.size()) {
    part = std::move(kept_[kept_out_++]);
    kept_bytes_ -= part->size();
  } else {
    auto read = sorter_ ? EncodeSome(budget) : ReadAgain(budget);
    if (!read.ok()) return read;
    part = *std::move(read);
  }
  out_bytes_ += part->size();
  if (!KEELSON_CALL_CHECK(out_bytes_ <= pairs_bytes_, "a view always reads the same"))
    return BrokenCallError();
  return part;
}

absl::StatusOr<AnswerSource::Part> RangeReader::ReadAgain(const storage::SliceBudget& budget) {
  if (!KEELSON_CALL_CHECK(again_from_.has_value(), "what was not kept begins somewhere"))
    return BrokenCallError();
  if (cursor_ == nullptr) {
    auto cursor = OpenCursor(*again_from_);
    if (!cursor.ok()) return cursor.status();
    cursor_ = *std::move(cursor);
  }
  if (!KEELSON_CALL_CHECK(!cursor_->done(), "a view always reads the same"))
    return BrokenCallError();
  auto part = std::make_shared<std::string>();
  const size_t left = pairs_bytes_ - out_bytes_;
  part->reserve(std::min<size_t>(left, kPieceBytes));
  const auto status = cursor_->Visit(budget, [&](const storage::KeyValueRef& pair) {
    if (part->size() == left || !Exists(pair.key) || !PassesFilter(request_, pair)) return;
    storage::KeyValueRef shown = pair;
    if (request_.keys_only()) shown.value = {};
    AppendPairField(shown, part.get());
  });
  if (!status.ok()) return status;
  return part;
}

absl::StatusOr<AnswerSource::Part> RangeReader::EncodeSome(const storage::SliceBudget& budget) {
  constexpr int kGetsInASlice = 256;
  auto part = std::make_shared<std::string>();
  const size_t limit = budget.max_bytes == 0 ? SIZE_MAX : budget.max_bytes;
  for (int gets = 0; !sorter_->empty() && part->size() < limit && gets < kGetsInASlice;) {
    PairSorter::Entry entry = sorter_->TakeFirst();
    if (entry.lacks_value) {
      ++gets;
      const auto stored = view_->Get(entry.pair.key, request_.revision());
      if (!stored.ok()) return stored.status();
      if (!KEELSON_CALL_CHECK(*stored != nullptr, "a view always reads the same"))
        return BrokenCallError();
      entry.pair.value = (*stored)->value;
    }
    if (request_.keys_only()) entry.pair.value.clear();
    AppendPairField(entry.pair, part.get());
  }
  return part;
}

}  // namespace keelson::server
