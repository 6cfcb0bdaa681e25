#include "server/v3/long_answer.h"

#include <cstdint>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/call_check.h"
#include "server/v3/pair_encoding.h"

namespace keelson::server {
namespace {

// gRPC's clients take no larger message.
constexpr size_t kMaxMessageBytes = INT32_MAX;

}  // namespace

absl::StatusOr<SharedBody> WholeAnswer(AnswerSource& source,
                                       const etcdserverpb::ResponseHeader& header) {
  constexpr storage::SliceBudget kNoLimit{.max_keys = 0, .max_bytes = 0, .max_micros = 0};
  SharedBody body{HeaderField(header), nullptr};
  for (;;) {
    auto part = source.NextPart(kNoLimit);
    if (!part.ok()) return part.status();
    if (*part == nullptr) return body;
    // The last one, mostly the only long one, is sent from where it is.
    if (body.tail) body.head.append(*body.tail);
    body.tail = *std::move(part);
  }
}

LongAnswer::LongAnswer(std::unique_ptr<AnswerSource> source,
                       const etcdserverpb::ResponseHeader& header)
    : source_(std::move(source)), head_(HeaderField(header)) {}

absl::StatusOr<MessageSource::Batch> LongAnswer::Next() {
  Batch batch;
  if (!measured_) {
    const auto measured = source_->Measure(kSliceBesideLoop);
    if (!measured.ok()) return measured.status();
    if (!*measured) return batch;
    measured_ = true;
    left_ = head_.size() + source_->size();
    if (left_ > kMaxMessageBytes) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "grpc: trying to send message larger than max (", left_, " vs. ", kMaxMessageBytes, ")"));
    }
  }
  auto part = source_->NextPart(kSliceBesideLoop);
  if (!part.ok()) return part.status();
  if (!KEELSON_CALL_CHECK(*part != nullptr, "the parts make up the size")) return BrokenCallError();
  SharedBody body{std::exchange(head_, {}), *std::move(part)};
  if (body.size() == 0) return batch;
  if (!KEELSON_CALL_CHECK(body.size() <= left_, "the parts make up the size"))
    return BrokenCallError();
  left_ -= body.size();
  batch.pieces.push_back({std::move(body), left_});
  batch.last = left_ == 0;
  return batch;
}

}  // namespace keelson::server
