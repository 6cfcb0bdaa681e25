#include "server/v3/hash_reader.h"

#include <utility>

#include "base/call_check.h"
#include "server/v3/pair_encoding.h"

namespace keelson::server {

HashReader::HashReader(SlicedHash hash, Encode encode) : hash_(std::move(hash)), encode_(encode) {}

absl::StatusOr<bool> HashReader::Measure(const storage::SliceBudget& budget) {
  if (answer_ != nullptr) return true;
  const auto result = hash_->Step(budget);
  if (!result.ok()) return result.status();
  if (!result->has_value()) return false;
  answer_ = std::make_shared<const std::string>(encode_(**result));
  hash_ = nullptr;
  return true;
}

size_t HashReader::size() const {
  if (!KEELSON_CALL_CHECK(answer_ != nullptr, "the answer is measured")) return 0;
  return answer_->size();
}

absl::StatusOr<AnswerSource::Part> HashReader::NextPart(const storage::SliceBudget&) {
  if (!KEELSON_CALL_CHECK(answer_ != nullptr, "the answer is measured")) return BrokenCallError();
  return std::exchange(out_, true) ? Part() : answer_;
}

}  // namespace keelson::server
