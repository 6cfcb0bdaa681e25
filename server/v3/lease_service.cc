#include "server/v3/lease_service.h"

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "proto/etcd/rpc.pb.h"
#include "server/api/gate.h"
#include "server/api/methods.h"
#include "server/api/permit.h"
#include "server/api/write.h"
#include "server/apply/errors.h"
#include "server/lease/lease_rules.h"
#include "server/node/machine.h"
#include "server/node/node.h"
#include "server/v3/lease_keys_reader.h"
#include "server/v3/read_answer.h"

namespace keelson::server {
namespace {

using CallPtr = std::shared_ptr<Call>;
using etcdserverpb::LeaseGrantRequest;
using etcdserverpb::LeaseTimeToLiveRequest;

// One keep-alive stream: requests are answered one by one, in order. Where the client requires a
// leader it ends once there was none for three election timeouts.
class KeepAliveStream : public std::enable_shared_from_this<KeepAliveStream> {
 public:
  KeepAliveStream(Node& node, CallPtr call) : node_(node), call_(std::move(call)) {}

  void Start() {
    Call::Events events;
    events.on_message = [self = shared_from_this()](std::string_view bytes) {
      self->OnMessage(bytes);
    };
    events.on_half_close = [self = shared_from_this()] {
      self->half_closed_ = true;
      self->Next();
    };
    events.on_end = [self = shared_from_this()] { self->BeOver(); };
    if (RequiresLeader(call_->context())) {
      requires_leader_ = node_.leases().RequireLeader([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->End(errors::NoLeader());
      });
    }
    call_->SetEvents(std::move(events));
  }

 private:
  struct Renewal {
    int64_t lease = 0;  // 0: there was none
    Instant at;
  };

  // Above it the client is held back.
  static constexpr size_t kMaxWaiting = 1024;

  void OnMessage(std::string_view bytes) {
    etcdserverpb::LeaseKeepAliveRequest request;
    if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return End(Undecodable());
    }
    waiting_.push_back(request.id());
    if (waiting_.size() >= kMaxWaiting) call_->PauseReading(true);
    Next();
  }

  void Next() {
    if (asking_ || over_) return;
    if (waiting_.empty()) {
      if (half_closed_) End(absl::OkStatus());
      return;
    }
    const int64_t id = waiting_.front();
    waiting_.pop_front();
    if (waiting_.size() < kMaxWaiting) call_->PauseReading(false);
    asking_ = true;
    WhenLeasesChecked(node_, lifetime_, call_, {id}, LeaseUse::kWrite,
                      [self = shared_from_this(), id](const absl::Status& status) {
                        if (status.ok()) return self->Renew(id);
                        self->asking_ = false;
                        self->End(status);
                      });
  }

  void Renew(int64_t id) {
    etcdserverpb::ResponseHeader header;
    node_.FillHeader(&header);  // the revision before the renewal
    node_.leases().KeepAlive(
        id,
        [self = shared_from_this(), id, header](const absl::Status& status, LeaseWord word) {
          self->asking_ = false;
          self->OnAnswer(id, header, status, word);
        },
        HurryOf(id));
  }

  // Only a lease that the stream renewed just before is known to have time left.
  LeaseDesk::Hurry HurryOf(int64_t id) {
    const Renewal now{.lease = id, .at = node_.loop().Now()};
    const Renewal last = std::exchange(last_, now);
    const bool can_wait =
        last.lease == id && RenewalCanWait(now.at - last.at, node_.lease_table().GrantedTtl(id));
    return can_wait ? LeaseDesk::Hurry::kCanWait : LeaseDesk::Hurry::kNow;
  }

  void OnAnswer(int64_t id, const etcdserverpb::ResponseHeader& header, const absl::Status& status,
                const LeaseWord& word) {
    if (over_) return;
    if (!status.ok()) return End(status);
    etcdserverpb::LeaseKeepAliveResponse response;
    *response.mutable_header() = header;
    response.set_id(id);
    response.set_ttl(word.found ? word.ttl_seconds : 0);
    SharedBody body;
    response.SerializeToString(&body.head);
    call_->Send(std::move(body));
    Next();
  }

  void End(const absl::Status& status) {
    if (over_) return;
    BeOver();
    call_->Finish(status);
  }

  void BeOver() {
    over_ = true;
    if (requires_leader_) node_.leases().LetGo(*requires_leader_);
  }

  Node& node_;
  Lifetime lifetime_;
  CallPtr call_;
  std::deque<int64_t> waiting_;
  Renewal last_;
  bool asking_ = false;
  bool half_closed_ = false;
  bool over_ = false;
  std::optional<uint64_t> requires_leader_;
};

}  // namespace

void LeaseService::AddTo(Methods& methods) {
  methods.AddUnary<LeaseGrantRequest>(
      "/etcdserverpb.Lease/LeaseGrant",
      [this](CallPtr call, LeaseGrantRequest request, std::string_view bytes) {
        Grant(call, std::move(request), bytes);
      });
  methods.AddUnary<etcdserverpb::LeaseRevokeRequest>(
      "/etcdserverpb.Lease/LeaseRevoke",
      [this](const CallPtr& call, const etcdserverpb::LeaseRevokeRequest&, std::string_view bytes) {
        WriteAndAnswer<etcdserverpb::LeaseRevokeResponse>(node_, call, WriteKind::kLeaseRevoke,
                                                          bytes);
      });
  methods.Add("/etcdserverpb.Lease/LeaseKeepAlive", Method::Kind::kBidi,
              [this](CallPtr call, std::string_view) { KeepAlive(std::move(call)); });
  methods.AddUnary<LeaseTimeToLiveRequest>(
      "/etcdserverpb.Lease/LeaseTimeToLive",
      [this](CallPtr call, const LeaseTimeToLiveRequest& request, std::string_view) {
        TimeToLive(std::move(call), request);
      });
  methods.AddUnary<etcdserverpb::LeaseLeasesRequest>(
      "/etcdserverpb.Lease/LeaseLeases",
      [this](CallPtr call, const etcdserverpb::LeaseLeasesRequest&, std::string_view) {
        List(std::move(call));
      });
}

void LeaseService::Grant(const CallPtr& call, LeaseGrantRequest request, std::string_view asked) {
  // Applying it checks it again; here it goes before what is wrong with the request.
  if (node_.facts().IsClusterCorrupt()) return Answer(*call, errors::Corrupt());
  if (auto status = CheckLeaseTtl(request.ttl()); !status.ok()) return Answer(*call, status);
  request.set_ttl(ClampLeaseTtl(request.ttl(), node_.options().election_timeout));
  if (request.id() == 0) {
    const LeaseTable& table = node_.lease_table();
    request.set_id(
        ChooseLeaseId(node_.random(), [&table](int64_t id) { return table.Contains(id); }));
  }
  WriteAndAnswer<etcdserverpb::LeaseGrantResponse>(node_, call, WriteKind::kLeaseGrant,
                                                   request.SerializeAsString(), asked,
                                                   CheckSpace(node_, kLeaseCost));
}

void LeaseService::KeepAlive(CallPtr call) {
  std::make_shared<KeepAliveStream>(node_, std::move(call))->Start();
}

void LeaseService::TimeToLive(CallPtr call, const LeaseTimeToLiveRequest& request) {
  node_.leases().TimeToLive(
      request.id(), [this, call, request](const absl::Status& status, const LeaseWord& word) {
        if (!status.ok()) return Answer(*call, status);
        etcdserverpb::LeaseTimeToLiveResponse response;
        response.set_id(request.id());
        response.set_ttl(word.found ? word.ttl_seconds : -1);
        response.set_grantedttl(word.granted_seconds);
        if (word.found && request.keys()) return AddKeys(call, response);
        node_.FillHeader(response.mutable_header());
        Answer(*call, response);
      });
}

// The keys are this member's: it may not have applied yet what the leader knew.
void LeaseService::AddKeys(CallPtr call, const etcdserverpb::LeaseTimeToLiveResponse& response) {
  node_.WhenReadable([this, call = std::move(call), response](const absl::Status& status) {
    if (!status.ok()) return Answer(*call, status);
    // The permissions are checked for this view, and other keys may join the lease during a wait.
    const auto read = [this, view = node_.View()](const CallPtr& to, const auto& lease,
                                                  size_t max_bytes) {
      return AnswerRead(node_, to, std::make_unique<LeaseKeysReader>(view, lease), max_bytes);
    };
    const auto answer = [this, call, kept = response, read](const absl::Status& allowed) mutable {
      allowed.ok() ? ReadInTurn(node_, call, kept, read) : Answer(*call, allowed);
    };
    WhenLeasesChecked(node_, lifetime_, call, {response.id()}, LeaseUse::kRead, answer);
  });
}

void LeaseService::List(CallPtr call) {
  etcdserverpb::LeaseLeasesResponse response;
  node_.FillHeader(response.mutable_header());
  std::vector<int64_t> leases;
  for (const LeaseFacts& lease : node_.lease_table().List()) {
    response.add_leases()->set_id(lease.id);
    leases.push_back(lease.id);
  }
  WhenLeasesChecked(node_, lifetime_, call, std::move(leases), LeaseUse::kRead,
                    [call, response](const absl::Status& status) {
                      status.ok() ? Answer(*call, response) : Answer(*call, status);
                    });
}

}  // namespace keelson::server
