#include "server/v3/lease_keys_reader.h"

#include <utility>

#include "base/bytes.h"
#include "base/call_check.h"
#include "proto/etcd/rpc.pb.h"
#include "server/v3/pair_encoding.h"

namespace keelson::server {
namespace {

constexpr char kKeysTag = etcdserverpb::LeaseTimeToLiveResponse::kKeysFieldNumber << 3 | 2;

void AppendKeyField(std::string_view key, std::string* out) {
  out->push_back(kKeysTag);
  AppendVarint(key.size(), out);
  out->append(key);
}

}  // namespace

LeaseKeysReader::LeaseKeysReader(storage::ReadViewPtr view,
                                 const etcdserverpb::LeaseTimeToLiveResponse& facts,
                                 size_t keep_bytes)
    : view_(std::move(view)),
      lease_(facts.id()),
      facts_(facts.SerializeAsString()),
      keep_bytes_(keep_bytes),
      cursor_(view_->LeaseKeys(lease_)) {}

absl::StatusOr<bool> LeaseKeysReader::Measure(const storage::SliceBudget& budget) {
  if (measured_) return true;
  auto slice = std::make_shared<std::string>();
  const auto status =
      cursor_->Visit(budget, [&](std::string_view key) { AppendKeyField(key, slice.get()); });
  if (!status.ok()) return status;
  keys_bytes_ += slice->size();
  all_kept_ = all_kept_ && keys_bytes_ <= keep_bytes_;
  if (!all_kept_) {
    kept_.clear();
  } else if (!slice->empty()) {
    kept_.push_back(std::move(slice));
  }
  measured_ = cursor_->done();
  if (measured_) cursor_ = nullptr;
  return measured_;
}

size_t LeaseKeysReader::size() const {
  if (!KEELSON_CALL_CHECK(measured_, "the answer is measured")) return 0;
  return facts_.size() + keys_bytes_;
}

absl::StatusOr<AnswerSource::Part> LeaseKeysReader::NextPart(const storage::SliceBudget& budget) {
  if (!KEELSON_CALL_CHECK(measured_, "the answer is measured")) return BrokenCallError();
  if (!std::exchange(facts_out_, true)) return std::make_shared<const std::string>(facts_);
  if (out_bytes_ == keys_bytes_) return Part();
  Part part;
  if (all_kept_) {
    part = std::move(kept_[kept_out_++]);
  } else {
    if (cursor_ == nullptr) cursor_ = view_->LeaseKeys(lease_);
    auto slice = std::make_shared<std::string>();
    const auto status =
        cursor_->Visit(budget, [&](std::string_view key) { AppendKeyField(key, slice.get()); });
    if (!status.ok()) return status;
    part = std::move(slice);
  }
  out_bytes_ += part->size();
  if (!KEELSON_CALL_CHECK(out_bytes_ <= keys_bytes_, "a view always reads the same"))
    return BrokenCallError();
  return part;
}

}  // namespace keelson::server
