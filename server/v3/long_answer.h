// An answer from a source, whole or in the parts of one message.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "server/call/call.h"
#include "server/v3/answer_source.h"
#include "server/v3/paced_stream.h"

namespace etcdserverpb {
class ResponseHeader;
}

namespace keelson::server {

// All at once. REQUIRES: `source` is measured, and nothing was taken of it.
absl::StatusOr<SharedBody> WholeAnswer(AnswerSource& source,
                                       const etcdserverpb::ResponseHeader& header);

// Measures the source slice by slice, then hands its parts out.
class LongAnswer final : public MessageSource {
 public:
  // `header` is the response's.
  LongAnswer(std::unique_ptr<AnswerSource> source, const etcdserverpb::ResponseHeader& header);

  absl::StatusOr<Batch> Next() override;
  size_t held_bytes() const override { return source_->held_bytes(); }

 private:
  const std::unique_ptr<AnswerSource> source_;
  std::string head_;  // the header field, until it is out
  bool measured_ = false;
  size_t left_ = 0;  // bytes that are not out yet
};

}  // namespace keelson::server
