#include "server/v3/pair_sorter.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/apply/range_answer.h"
#include "server/v3/pair_encoding.h"

namespace keelson::server {

absl::Status CheckSortBytes(size_t bytes, size_t max_bytes) {
  if (bytes <= max_bytes) return absl::OkStatus();
  // Clients would retry ResourceExhausted.
  return absl::FailedPreconditionError(
      absl::StrCat("keelson: sorting this range needs more than ", max_bytes >> 20,
                   " MiB; set a limit, or read the range in ascending order of keys"));
}

auto PairSorter::Order() const {
  return [this](const Entry& a, const Entry& b) { return ComesBefore(request_, a.pair, b.pair); };
}

void PairSorter::Add(const storage::KeyValueRef& pair) {
  storage::KeyValueRef shown = pair;
  if (request_.keys_only()) shown.value = {};
  const bool keeps_value =
      request_.sort_target() == etcdserverpb::RangeRequest::VALUE || held_bytes_ < keep_bytes_;
  entries_.push_back({.pair = {.key = std::string(pair.key),
                               .value = std::string(keeps_value ? pair.value : ""),
                               .create_revision = pair.create_revision,
                               .mod_revision = pair.mod_revision,
                               .version = pair.version,
                               .lease = pair.lease},
                      .field_bytes = static_cast<uint32_t>(PairFieldSize(shown)),
                      .lacks_value = !keeps_value && !shown.value.empty()});
  held_bytes_ += BytesOf(entries_.back());
  field_bytes_ += entries_.back().field_bytes;
  std::push_heap(entries_.begin(), entries_.end(), Order());
  if (request_.limit() <= 0 || std::cmp_less_equal(entries_.size(), request_.limit())) return;

  has_more_ = true;
  std::pop_heap(entries_.begin(), entries_.end(), Order());
  held_bytes_ -= BytesOf(entries_.back());
  field_bytes_ -= entries_.back().field_bytes;
  entries_.pop_back();
}

bool PairSorter::Sort(uint64_t max_steps) {
  for (uint64_t step = 0; sorted_ < entries_.size(); ++step, ++sorted_) {
    if (step == max_steps && max_steps != 0) return false;
    std::pop_heap(entries_.begin(), entries_.end() - static_cast<ptrdiff_t>(sorted_), Order());
  }
  return true;
}

PairSorter::Entry PairSorter::TakeFirst() {
  Entry first = std::move(entries_.front());
  entries_.pop_front();
  held_bytes_ -= BytesOf(first);
  return first;
}

}  // namespace keelson::server
