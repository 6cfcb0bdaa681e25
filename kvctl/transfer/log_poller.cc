#include "kvctl/transfer/log_poller.h"

#include "absl/time/clock.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

// A member that hangs delays the backup by so much.
constexpr absl::Duration kPollTimeout = absl::Seconds(2);
constexpr absl::Duration kNotifyEvery = absl::Seconds(30);

}  // namespace

LogPoller::LogPoller(const Invocation& invocation)
    : endpoints_(invocation.endpoints()), log_(invocation.client().kv().core()) {
  const ParsedFlags& flags = invocation.flags();
  call_.timeout = flags.Given("command-timeout") ? flags.Duration("command-timeout") : kPollTimeout;
}

absl::StatusOr<v1::ReadLogResponse> LogPoller::Poll(const v1::LogCursor* cursor) {
  NotifyOtherMembers();
  v1::ReadLogRequest request;
  if (cursor != nullptr) *request.mutable_after() = *cursor;
  absl::StatusOr<v1::ReadLogResponse> result = absl::UnimplementedError(
      "the members do not serve continuous backups; --follow needs a newer kvd");
  for (size_t tried = 0; tried < endpoints_.size(); ++tried) {
    const auto bytes = log_.ReadAsync(endpoint(), request.SerializeAsString(), call_).Get();
    v1::ReadLogResponse response;
    if (bytes.ok() && response.ParseFromString(*bytes)) {
      if (response.result() == v1::ReadLogResponse::PAGE) return response;
      result = std::move(response);
    } else if (!result.ok() && !absl::IsUnimplemented(bytes.status())) {
      const absl::Status status =
          bytes.ok() ? absl::InternalError("the response cannot be decoded") : bytes.status();
      result = absl::Status(status.code(), FailureOf(endpoint(), std::string(status.message())));
    }
    current_ = (current_ + 1) % endpoints_.size();
  }
  return result;
}

// A member keeps a longer log once it was asked for it, so that it can take over under load.
void LogPoller::NotifyOtherMembers() {
  if (absl::Now() < notify_at_) return;
  notify_at_ = absl::Now() + kNotifyEvery;
  notifications_.clear();
  for (const std::string& other : endpoints_) {
    if (other != endpoint()) notifications_.push_back(log_.ReadAsync(other, "", call_));
  }
}

}  // namespace keelson::kvctl
