#include "server/v3/watch_service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/glob.h"
#include "base/try.h"
#include "base/view.h"
#include "proto/etcd/rpc.pb.h"
#include "server/access/mutants.h"
#include "server/access/pattern.h"
#include "server/api/gate.h"
#include "server/budget/budget.h"

namespace keelson::server {
namespace {

constexpr std::string_view kPath = "/etcdserverpb.Watch/Watch";

// The code as clients in Go print it, which is what they compare cancel reasons with.
std::string_view GoName(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kPermissionDenied:
      return "PermissionDenied";
    case absl::StatusCode::kUnauthenticated:
      return "Unauthenticated";
    case absl::StatusCode::kInvalidArgument:
      return "InvalidArgument";
    case absl::StatusCode::kUnavailable:
      return "Unavailable";
    case absl::StatusCode::kFailedPrecondition:
      return "FailedPrecondition";
    case absl::StatusCode::kResourceExhausted:
      return "ResourceExhausted";
    default:
      return "Unknown";
  }
}

std::string ReasonOf(const absl::Status& status) {
  return absl::StrCat("rpc error: code = ", ToAbsl(GoName(status.code())),
                      " desc = ", status.message());
}

WatchRequestCreate Unpack(etcdserverpb::WatchCreateRequest* request) {
  WatchRequestCreate create{.key = std::move(*request->mutable_key()),
                            .range_end = std::move(*request->mutable_range_end()),
                            .start_revision = request->start_revision(),
                            .watch_id = request->watch_id(),
                            .progress_notify = request->progress_notify(),
                            .prev_kv = request->prev_kv(),
                            .fragment = request->fragment()};
  for (const int filter : request->filters()) {
    if (filter == etcdserverpb::WatchCreateRequest::NOPUT) create.no_put = true;
    if (filter == etcdserverpb::WatchCreateRequest::NODELETE) create.no_delete = true;
  }
  return create;
}

}  // namespace

// One call: the hub's sink, and the reader of the client's requests. The call's events and the hub
// share it; it lets go of the call when that is over.
class WatchService::Session final : public WatchSink, public std::enable_shared_from_this<Session> {
 public:
  Session(WatchService& service, std::shared_ptr<Call> call)
      : service_(service), hub_(service.hub_), hooks_(service.hooks_), call_(std::move(call)) {}

  void Begin(bool require_leader) {
    stream_ = hub_.Open(shared_from_this(), require_leader);
    service_.sessions_.emplace(stream_, this);
    const auto self = shared_from_this();
    // A half-close is not listened to: events go on until the client cancels.
    call_->SetEvents({.on_message = [self](std::string_view body) { self->OnMessage(body); },
                      .on_half_close = nullptr,
                      .on_end = [self] { self->OnEnd(); },
                      .on_writable = [self] { self->OnWritable(); }});
  }

  // By whom the caller was when it began to watch: its token may have ended since, unused.
  void JudgeAgain() {
    if (call_ == nullptr) return;
    if (!caller_.IsSomebody()) caller_ = hooks_.recognise(call_->context()).value_or(Caller{});
    hub_.CancelWhere(stream_, [this](const storage::KeyRange& range) {
      const absl::Status status = hooks_.permit(caller_, range);
      return status.ok() ? std::string() : ReasonOf(status);
    });
  }

  void Send(SharedBody body) override {
    if (call_ != nullptr) call_->Send(std::move(body));
  }
  bool Writable() const override {
    if (call_ == nullptr || call_->pending_bytes() >= Call::kHighWater) return false;
    if (account_ == nullptr || account_->MayRespondSmall()) return true;
    // The hub expects OnWritable after each refusal.
    if (!std::exchange(waits_for_memory_, true))
      account_->budget().memory_waits().WhenSmallFits(account_, on_memory_);
    return false;
  }
  void End(const absl::Status& status) override {
    if (call_ == nullptr) return;
    service_.sessions_.erase(stream_);
    CountWatchers(0);
    std::exchange(call_, nullptr)->Finish(status);
  }

 private:
  void OnMessage(std::string_view body) {
    const auto keep = shared_from_this();  // the call may let go of its events meanwhile
    if (call_ == nullptr) return;
    etcdserverpb::WatchRequest request;
    if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
      hub_.Close(stream_);
      return End(absl::InternalError(
          "grpc: failed to unmarshal the received message: proto: cannot parse invalid "
          "wire-format data"));
    }
    Handle(&request);
    CountWatchers(hub_.BytesOf(stream_));
    // Answers to requests have to wait for the reader too.
    if (call_ != nullptr && !Writable() && !std::exchange(paused_, true)) {
      call_->PauseReading(true);
    }
  }

  void Handle(etcdserverpb::WatchRequest* request) {
    switch (request->request_union_case()) {
      case etcdserverpb::WatchRequest::kCreateRequest: {
        if (auto room = CheckRoom(); !room.ok()) return hub_.Refuse(stream_, ReasonOf(room));
        WatchRequestCreate create = Unpack(request->mutable_create_request());
        const std::string& pattern = request->create_request().keelson_glob();
        const absl::Status permitted =
            pattern.empty() ? Permit(RangeOf(create), hooks_.permit) : UsePattern(pattern, &create);
        if (!permitted.ok()) return hub_.Refuse(stream_, ReasonOf(permitted));
        return hub_.Create(stream_, std::move(create));
      }
      case etcdserverpb::WatchRequest::kCancelRequest:
        return hub_.Cancel(stream_, request->cancel_request().watch_id());
      case etcdserverpb::WatchRequest::kProgressRequest:
        return hub_.RequestProgress(stream_);
      case etcdserverpb::WatchRequest::REQUEST_UNION_NOT_SET:
        return;
    }
  }

  void CountWatchers(size_t bytes) {
    if (account_ != nullptr) account_->watch_bytes += bytes - std::exchange(counted_bytes_, bytes);
  }

  absl::Status CheckRoom() const {
    if (account_ == nullptr || account_->watch_bytes < account_->options().watch_bytes)
      return absl::OkStatus();
    return absl::ResourceExhaustedError(absl::StrCat(
        "keelson: the connection's watches take more than ", account_->options().watch_bytes >> 20,
        " MiB; cancel the watches that are no longer needed"));
  }

  // Each event is checked against the permissions that hold when it is sent.
  absl::Status UsePattern(const std::string& pattern, WatchRequestCreate* create) {
    KEELSON_TRY_VALUE(glob, Glob::Parse(pattern));
    const storage::KeyRange range = RangeOfPattern(pattern);
    create->key = range.begin;
    create->range_end = range.end.value_or(std::string(1, '\0'));
    const auto shared = std::make_shared<const WatchPattern>(WatchPattern{pattern, glob});
    const auto passes = [this, shared](std::string_view key) {
      return shared->glob.Matches(key) &&
             (!hooks_.permit || hooks_.permit(caller_, storage::KeyRange::Single(key)).ok());
    };
    const auto reason_to_cancel = [this, range] {
      const absl::Status status = hooks_.permit_some(caller_, range);
      return status.ok() ? std::string() : ReasonOf(status);
    };
    create->filter = std::make_shared<WatchFilter>(WatchFilter{passes, reason_to_cancel, shared});
    return Permit(range, hooks_.permit_some);
  }

  absl::Status Permit(const storage::KeyRange& range, const decltype(Hooks::permit)& permit) {
    if (!permit) return absl::OkStatus();
    absl::StatusOr<Caller> caller = hooks_.recognise(call_->context());
    // An open stream uses its token. Many clients cannot log in again, and ignore the refusal.
    if (caller.ok()) {
      caller_ = *std::move(caller);
    } else if (!hooks_.stays_logged_in || !hooks_.stays_logged_in(caller_)) {
      return caller.status();
    }
    return permit(caller_, range);
  }

  void OnWritable() {
    if (call_ == nullptr) return;
    if (std::exchange(paused_, false)) call_->PauseReading(false);
    hub_.OnWritable(stream_);
  }

  void OnEnd() {
    const auto keep = shared_from_this();
    service_.sessions_.erase(stream_);
    CountWatchers(0);
    call_ = nullptr;
    hub_.Close(stream_);
  }

  WatchService& service_;
  WatchHub& hub_;
  const Hooks& hooks_;
  std::shared_ptr<Call> call_;
  Caller caller_;
  WatchHub::StreamId stream_ = 0;
  bool paused_ = false;
  size_t counted_bytes_ = 0;
  const AccountPtr account_ = call_->context().account;
  mutable bool waits_for_memory_ = false;
  Lifetime lifetime_;
  const std::function<void()> on_memory_ = lifetime_.IfAlive([this] {
    waits_for_memory_ = false;
    OnWritable();
  });
};

WatchService::WatchService(WatchHub& hub, Hooks hooks) : hub_(hub), hooks_(std::move(hooks)) {}

Method WatchService::WatchMethod() {
  return {
      .path = kPath,
      .kind = Method::Kind::kBidi,
      .start = [this](std::shared_ptr<Call> call, std::string_view) { Start(std::move(call)); }};
}

void WatchService::Start(std::shared_ptr<Call> call) {
  const bool require_leader = RequiresLeader(call->context());
  std::make_shared<Session>(*this, std::move(call))->Begin(require_leader);
}

void WatchService::JudgeAgain() {
  if (!hooks_.permit || kMutantWatchNotJudgedAgain) return;
  for (const auto& [stream, session] : sessions_) session->JudgeAgain();
}

}  // namespace keelson::server
