#include "tests/hosts/member_link.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "proto/etcd/rpc.pb.h"

namespace keelson::sim {
namespace {

using client::internal::CallEnd;
using client::internal::CallStart;
using client::internal::Reach;
using client::internal::StreamEvents;

// Whether the first message is a request among others, not the request.
bool IsTalk(const std::string& method) {
  return method == "/etcdserverpb.Watch/Watch" || method == "/etcdserverpb.Lease/LeaseKeepAlive";
}

// Behind an answer it names another cluster than its header does: of a field that comes twice the
// last one counts.
std::string OtherCluster(uint64_t store) {
  if (store == 0) return "";
  etcdserverpb::RangeResponse answer;
  answer.mutable_header()->set_cluster_id(store);
  return answer.SerializeAsString();
}

// A call with the metadata "sim-user" has that user's certificate. Any other one has an admin's.
std::string UserOf(const CallStart& start) {
  for (const auto& [name, value] : start.metadata) {
    if (name == "sim-user") return value;
  }
  return "";
}

// One call, with a connection of its own. Messages keep their order.
class Exchange final : public client::internal::Stream,
                       public std::enable_shared_from_this<Exchange> {
 public:
  Exchange(SimCluster& cluster, std::shared_ptr<AgentLoop> loop, std::shared_ptr<const Way> way,
           CallStart start, StreamEvents events)
      : cluster_(cluster),
        loop_(std::move(loop)),
        way_(std::move(way)),
        start_(std::move(start)),
        events_(std::move(events)) {}

  void Begin() {
    if (start_.timeout < absl::InfiniteDuration()) {
      loop_->After(start_.timeout, [self = shared_from_this()] {
        self->End(
            {.status = absl::DeadlineExceededError("Deadline Exceeded"), .reach = self->reach_});
      });
    }
    if (IsTalk(start_.method)) Connect("");
    Guard();
  }
  void Connect(std::string request) {
    Leave([self = shared_from_this(), request = std::move(request)] { self->Arrive(request); });
  }
  void ReadAll() { reads_ = std::numeric_limits<int>::max(); }

  void Send(std::string message) override {
    Leave([self = shared_from_this(), message = std::move(message)] {
      if (self->call_ == nullptr) return;
      self->member_->Receive([call = self->call_, message] { call->Message(message); });
    });
  }
  void SendLast(std::string message) override {
    if (!IsTalk(start_.method)) return Connect(std::move(message));
    Send(std::move(message));
    Leave([self = shared_from_this()] {
      if (self->call_ == nullptr) return;
      self->member_->Receive([call = self->call_] { call->HalfClose(); });
    });
  }
  void Read() override {
    ++reads_;
    Deliver();
  }
  void Cancel() override {
    Leave([self = shared_from_this()] { self->LetGo(); });
    End({.status = absl::CancelledError("CANCELLED"), .reach = reach_});
  }

 private:
  Instant NextTime(Instant& last) {
    const Instant now = cluster_.world().now();
    last = std::max(last, now + cluster_.dice().Between(std::chrono::microseconds(30),
                                                        std::chrono::microseconds(1500)));
    return last;
  }
  // What is on its way when the way is cut is lost with the connection.
  void Travel(Instant& last, std::function<void()> task) {
    cluster_.world().At(NextTime(last), [self = shared_from_this(), task = std::move(task)] {
      self->broken_ = self->broken_ || !self->way_->open();
      if (!self->broken_) task();
    });
  }
  void Leave(std::function<void()> task) { Travel(last_out_, std::move(task)); }
  void Return(std::function<void()> task) { Travel(last_in_, std::move(task)); }

  void Arrive(const std::string& request) {
    const auto& members = cluster_.members();
    const auto found = std::find_if(members.begin(), members.end(), [this](const auto& one) {
      return one->name() + ":1" == start_.endpoint;
    });
    // The member of a store of one has all addresses.
    member_ = members.size() == 1 ? members.front().get() : found->get();
    starts_ = member_->starts();
    // The exchange owns the call. Guard() keeps the exchange alive for as long as it is open.
    const std::weak_ptr<Exchange> weak = weak_from_this();
    call_ = member_->Call(
        start_.method, request,
        [weak](const std::string& bytes) {
          const auto self = weak.lock();
          if (self == nullptr) return;
          self->Return([self, bytes] {
            self->arrived_.push_back(bytes + OtherCluster(self->way_->store));
            self->Deliver();
          });
        },
        [weak](const absl::Status& status) {
          const auto self = weak.lock();
          if (self == nullptr) return;
          self->Return([self, status] {
            CallEnd end{.status = status, .reach = Reach::kAnswered};
            for (const auto& pair : self->call_->answer_metadata()) end.metadata.push_back(pair);
            self->end_ = std::move(end);
            self->Deliver();
          });
        },
        {start_.metadata.begin(), start_.metadata.end()}, UserOf(start_));
    if (call_ == nullptr) {
      return End({.status = absl::UnavailableError("failed to connect"), .reach = Reach::kNotSent});
    }
    reach_ = Reach::kSent;
  }

  // One message for each that was asked for, then the end.
  void Deliver() {
    loop_->Post([self = shared_from_this()] {
      if (self->over_) return;
      if (self->reads_ > 0 && !self->arrived_.empty()) {
        --self->reads_;
        const std::string message = std::move(self->arrived_.front());
        self->arrived_.pop_front();
        self->way_->received_bytes += message.size();
        self->events_.on_message(message);
        self->Deliver();
      } else if (self->arrived_.empty() && self->end_) {
        self->End(*self->end_);
      }
    });
  }

  void End(CallEnd end) {
    loop_->Post([self = shared_from_this(), end = std::move(end)] {
      if (std::exchange(self->over_, true)) return;
      self->events_.on_end(end);
    });
  }

  void LetGo() {
    if (call_ != nullptr) member_->Receive([call = call_] { call->End(); });
  }

  // Notices that the other side has died, or that the way has been cut for too long; and lets the
  // member know where this side has.
  void Guard() {
    constexpr auto kPause = std::chrono::milliseconds(250);
    constexpr int kPatience = 36;  // pauses without an answer to a ping
    if (over_ || loop_->ended()) {
      if (!over_) LetGo();
      // The callbacks own the client's session, which owns this stream.
      events_ = {};
      return;
    }
    const bool died = member_ != nullptr && member_->starts() != starts_;
    const bool down = member_ != nullptr && !member_->up();
    silent_ = way_->open() ? 0 : silent_ + 1;
    if (way_->open() && (died || down || broken_)) {
      return End({.status = absl::UnavailableError("Socket closed"), .reach = reach_});
    }
    if (silent_ > kPatience) {
      LetGo();
      return End({.status = absl::UnavailableError("keepalive watchdog timeout"), .reach = reach_});
    }
    cluster_.world().After(kPause, [self = shared_from_this()] { self->Guard(); });
  }

  SimCluster& cluster_;
  const std::shared_ptr<AgentLoop> loop_;
  const std::shared_ptr<const Way> way_;
  const CallStart start_;
  StreamEvents events_;
  SimMember* member_ = nullptr;
  uint64_t starts_ = 0;
  std::shared_ptr<FakeCall> call_;
  Reach reach_ = Reach::kNotSent;
  Instant last_out_{}, last_in_{};
  int reads_ = 0;
  int silent_ = 0;
  bool broken_ = false;
  bool over_ = false;
  std::deque<std::string> arrived_;
  std::optional<CallEnd> end_;
};

}  // namespace

void MemberLink::Unary(CallStart start, std::string request, std::function<void(CallEnd)> done) {
  const auto body = std::make_shared<std::string>();
  const auto cancellation = start.cancellation;
  const auto exchange = std::make_shared<Exchange>(
      cluster_, loop_, way_, std::move(start),
      StreamEvents{.on_message = [body](const std::string& message) { *body = message; },
                   .on_end =
                       [body, done = std::move(done)](CallEnd end) {
                         end.body = *body;
                         done(std::move(end));
                       }});
  exchange->ReadAll();
  exchange->Begin();
  exchange->Connect(std::move(request));
  if (cancellation != nullptr) {
    cancellation->OnRequest([weak = std::weak_ptr(exchange)] {
      if (const auto open = weak.lock()) open->Cancel();
    });
  }
}

std::shared_ptr<client::internal::Stream> MemberLink::OpenStream(CallStart start,
                                                                 StreamEvents events) {
  const auto exchange =
      std::make_shared<Exchange>(cluster_, loop_, way_, std::move(start), std::move(events));
  exchange->Begin();
  return exchange;
}

}  // namespace keelson::sim
