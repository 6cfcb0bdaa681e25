#include <array>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/keelson/zookeeper_keys.h"
#include "tests/sim/zookeeper_client.h"

namespace keelson::sim {

using server::zookeeper::JuteWriter;

constexpr std::array kTimeouts = {2, 2, 12, 1, 12};  // seconds, by client

ZooKeeperClient::ZooKeeperClient(SimCluster& cluster, int number)
    : cluster_(cluster),
      path_(absl::StrCat("/c", number)),
      writes_(number < kClients),
      timeout_(std::chrono::seconds(kTimeouts.at(static_cast<size_t>(number)))) {}

void ZooKeeperClient::Start() { Tick(); }

// Under faults, few leaders last for a session's timeout, so the client goes on after they end.
void ZooKeeperClient::Stop() {
  if (!writes_ && cluster_.dice().OneIn(2))
    cluster_.world().After(std::chrono::milliseconds(2500), [this] { CutOffMember(); });
  cluster_.world().After(std::chrono::seconds(7), [this] {
    stopped_ = true;
    Disconnect();
  });
}

// That outlasts a short session, or lets the member fall behind the log, but closes no connection.
void ZooKeeperClient::CutOffMember() {
  if (!is_connected_) return;
  for (const auto& other : cluster_.members()) {
    if (other.get() == member_) continue;
    cluster_.network().Cut(member_->id(), other->id());
    cluster_.network().Cut(other->id(), member_->id());
  }
  cluster_.world().After(std::chrono::milliseconds(2700), [this] { cluster_.network().Heal(); });
}

void ZooKeeperClient::Violated(const std::string& what) const {
  cluster_.truth().Violated(absl::StrCat("the ZooKeeper client of ", path_, " ", what));
}

bool ZooKeeperClient::HasEnded(int64_t session) const {
  return !cluster_.truth().At(zookeeper_keys::SessionKey(session), cluster_.truth().newest());
}

// Like Java's client, it relies on its session until its member was silent for two thirds of the
// timeout.
void ZooKeeperClient::Tick() {
  if (stopped_) return;
  Dice& dice = cluster_.dice();
  const Duration silence = cluster_.world().now() - heard_;
  if (silence >= (is_connected_ ? timeout_ * 2 / 3 : timeout_ / 3) || dice.OneIn(150)) Disconnect();
  if (is_connected_ && HasEnded(session_)) Violated("relies on a session that has ended");
  if (!is_connected_ && !is_connecting_) Connect();
  for (uint64_t i = 1 + dice.Below(5); i > 0 && is_connected_ && pending_.size() < 20; --i)
    AskSomething();
  // Sometimes it stands still, so that its session expires.
  const bool stalls =
      is_connected_ && writes_ && timeout_ < std::chrono::seconds(6) && dice.OneIn(25);
  if (stalls) Disconnect();
  const Duration longest = stalls ? std::chrono::seconds(6) : std::chrono::milliseconds(300);
  cluster_.world().After(dice.Between(Duration(1), longest), [this] { Tick(); });
}

void ZooKeeperClient::Connect() {
  const uint64_t number = ++connection_number_;
  const auto on_bytes = [this, number](const std::string& bytes) {
    if (number == connection_number_) OnBytes(bytes);
  };
  const auto on_closed = [this, number] {
    if (number == connection_number_) Disconnect();
  };
  member_ = &cluster_.AnyMember();
  const auto connection = member_->ConnectToZooKeeperPort({on_bytes, on_closed});
  if (connection == nullptr) return;
  connection_ = connection;
  is_connecting_ = true;
  heard_ = cluster_.world().now();
  std::string hello;
  const auto timeout_ms = static_cast<int32_t>(timeout_ / std::chrono::milliseconds(1));
  JuteWriter(&hello).Int(0).Long(seen_zxid_).Int(timeout_ms).Long(session_).String(password_);
  std::string frame;
  JuteWriter(&frame).String(hello);
  connection->Send(frame);
}

// The member does not always learn that its client has gone.
void ZooKeeperClient::Disconnect() {
  const auto connection = std::exchange(connection_, {}).lock();
  if (connection != nullptr && cluster_.dice().OneIn(2)) connection->Close();
  ++connection_number_;
  is_connected_ = is_connecting_ = false;
  input_.clear();
  if (!pending_.empty()) cluster_.Count("ZooKeeper requests without a response");
  pending_.clear();
  if (watch_ && !watch_->since) watch_.reset();
}

void ZooKeeperClient::Ask(OpCode opcode, const std::string& body, Handler handler) {
  std::string frame;
  JuteWriter(&frame).Count(8 + body.size()).Int(next_xid_++).Int(static_cast<int32_t>(opcode));
  pending_.push_back(std::move(handler));
  if (const auto connection = connection_.lock()) connection->Send(frame + body);
}

void ZooKeeperClient::OnBytes(const std::string& bytes) {
  heard_ = cluster_.world().now();
  input_ += bytes;
  for (const uint64_t number = connection_number_; number == connection_number_;) {
    JuteReader frames(input_);
    const std::string frame(frames.String());
    if (!frames.ok()) return;
    input_ = std::string(frames.rest());
    JuteReader in(frame);
    is_connected_ ? OnResponse(in) : OnGreeting(in);
  }
}

void ZooKeeperClient::OnGreeting(JuteReader& in) {
  in.Int();
  if (in.Int() == 0) {
    if (!HasEnded(session_)) Violated("is told that its session has expired, but it lives");
    cluster_.Count("ZooKeeper sessions that expired");
    session_ = 0;
    watch_.reset();
    return Disconnect();
  }
  cluster_.Count(session_ == 0 ? "ZooKeeper sessions opened" : "ZooKeeper sessions resumed");
  session_ = in.Long();
  password_ = in.String();
  is_connecting_ = false;
  is_connected_ = true;
  if (watch_) RestoreWatch();
}

void ZooKeeperClient::OnResponse(JuteReader& in) {
  const int32_t xid = in.Int();
  const int64_t zxid = in.Long();
  const auto error = static_cast<Error>(in.Int());
  if (xid == -1) return OnEvent(in);
  if (xid != next_xid_ - std::ssize(pending_)) Violated("gets a response out of order");
  if (zxid < seen_zxid_) Violated(absl::StrCat("sees zxid ", zxid, " after ", seen_zxid_));
  seen_zxid_ = zxid;
  const Handler handler = std::move(pending_.front());
  pending_.pop_front();
  CheckNoEventIsDue(zxid);
  handler(zxid, error, in);
}

}  // namespace keelson::sim
