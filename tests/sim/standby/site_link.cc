#include "tests/sim/standby/site_link.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "base/check.h"
#include "kvctl/follow/side.h"

namespace keelson::sim {
namespace {

KvctlProcess::Request KindOf(const std::string& method, const std::string& request) {
  v1::FollowEntry entry;
  const bool is_transition = method == kvctl::follow::kWriteMethod &&
                             entry.ParseFromString(request) && entry.has_transition();
  return is_transition ? KvctlProcess::Request::kTransition : KvctlProcess::Request::kAny;
}

// One call with one request. Its responses keep their order. Events keep it alive, because a
// request may arrive after its process has ended.
class Exchange : public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(KvctlProcess& process, Site& site, const std::string& endpoint, std::string method)
      : process_(process), site_(site), method_(std::move(method)) {
    for (SimMember* const member : site.members()) {
      if (member->name() == endpoint) member_ = member;
    }
    KEELSON_CHECK(member_ != nullptr, "the endpoint names a member of the site");
  }

  void Send(std::string request, bool is_last) {
    if (process_.is_killed()) return;
    Dice& dice = site_.cluster.dice();
    const bool has_mishap = process_.CountRequest(KindOf(method_, request));
    const bool is_late = dice.OneIn(has_mishap ? 2 : site_.late_one_in);
    const Duration longest = is_late ? Site::kVeryLate : site_.latency;
    is_broken_ = IsLost();
    if (!is_broken_) {
      world().After(dice.Between(Duration(0), longest),
                    [self = shared_from_this(), request = std::move(request), is_last] {
                      self->Arrive(request, is_last);
                    });
    }
  }

  absl::StatusOr<std::optional<std::string>> Next(absl::Duration timeout) {
    process_.Await(timeout, [this] { return process_.is_killed() || end_ || !messages_.empty(); });
    if (process_.is_killed()) return absl::PermissionDeniedError("the process is dead");
    if (!messages_.empty()) {
      std::string message = std::move(messages_.front());
      messages_.pop_front();
      return message;
    }
    if (end_) return end_->ok() ? absl::UnavailableError("the stream has ended") : *end_;
    if (is_broken_ || IsMemberGone()) return absl::UnavailableError("Connection timed out");
    return std::nullopt;
  }

  void Close() {
    if (call_ != nullptr && !IsMemberGone()) member_->Receive([call = call_] { call->End(); });
  }

 private:
  World& world() const { return site_.cluster.world(); }
  bool IsLost() const { return site_.cuts > 0 || site_.cluster.dice().OneIn(site_.lost_one_in); }
  bool IsMemberGone() const {
    return call_ != nullptr && (!member_->up() || member_->starts() != member_starts_);
  }

  void Arrive(const std::string& request, bool is_last) {
    const auto on_send = [weak = weak_from_this()](const std::string& bytes) {
      if (const auto self = weak.lock())
        self->Return([bytes](Exchange& exchange) { exchange.messages_.push_back(bytes); });
    };
    const auto on_finish = [weak = weak_from_this()](const absl::Status& status) {
      if (const auto self = weak.lock())
        self->Return([status](Exchange& exchange) { exchange.end_ = status; });
    };
    member_starts_ = member_->starts();
    call_ = member_->Call(method_, is_last ? request : "", on_send, on_finish,
                          {{"keelson-follow", "true"}, {"keelson-snapshot-format", "etcd"}});
    if (call_ == nullptr) return on_finish(absl::UnavailableError("Connection refused"));
    if (!is_last) member_->Receive([call = call_, request] { call->Message(request); });
  }

  void Return(std::function<void(Exchange&)> deliver) {
    is_broken_ = is_broken_ || IsLost();
    if (is_broken_) return;
    const Duration delay = site_.cluster.dice().Between(Duration(0), site_.latency);
    last_return_ = std::max(last_return_, world().now() + delay);
    world().At(last_return_, [self = shared_from_this(), deliver = std::move(deliver)] {
      deliver(*self);
      self->process_.Wake();
    });
  }

  KvctlProcess& process_;
  Site& site_;
  const std::string method_;
  SimMember* member_ = nullptr;
  uint64_t member_starts_ = 0;
  std::shared_ptr<FakeCall> call_;
  bool is_broken_ = false;  // The process notices that only when a wait times out.
  Instant last_return_;
  std::deque<std::string> messages_;
  std::optional<absl::Status> end_;
};

class ExchangeStream final : public kvctl::follow::Stream {
 public:
  explicit ExchangeStream(std::shared_ptr<Exchange> exchange) : exchange_(std::move(exchange)) {}
  ~ExchangeStream() override { exchange_->Close(); }

  void Send(std::string message, bool is_last) override {
    exchange_->Send(std::move(message), is_last);
  }
  absl::StatusOr<std::optional<std::string>> Next(absl::Duration timeout) override {
    return exchange_->Next(timeout);
  }

 private:
  const std::shared_ptr<Exchange> exchange_;
};

}  // namespace

std::vector<std::string> SiteLink::DrawEndpoints() const {
  std::vector<std::string> names;
  for (const SimMember* const member : site_.members()) names.push_back(member->name());
  const auto first = static_cast<ptrdiff_t>(site_.cluster.dice().Below(names.size()));
  std::rotate(names.begin(), names.begin() + first, names.end());
  return names;
}

kvctl::follow::Pending<std::string> SiteLink::Start(const std::string& endpoint,
                                                    const std::string& method, std::string request,
                                                    absl::Duration timeout) {
  const auto exchange = std::make_shared<Exchange>(process_, site_, endpoint, method);
  exchange->Send(std::move(request), /*is_last=*/true);
  return [&process = process_, exchange,
          deadline = process_.Now() + timeout]() -> absl::StatusOr<std::string> {
    auto response = exchange->Next(deadline - process.Now());
    if (!response.ok()) return response.status();
    if (!*response) return absl::DeadlineExceededError("the member has not responded");
    return **std::move(response);
  };
}

std::unique_ptr<kvctl::follow::Stream> SiteLink::Open(const std::string& endpoint,
                                                      const std::string& method) {
  return std::make_unique<ExchangeStream>(
      std::make_shared<Exchange>(process_, site_, endpoint, method));
}

}  // namespace keelson::sim
