#include "server/zookeeper/renewal.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/lease/lease_rules.h"

namespace keelson::server::zookeeper {

// The half second covers the way of the last message to the client, and the drift of clocks.
int64_t LeaseSecondsOf(Duration timeout, Duration election_timeout) {
  const auto ttl =
      std::chrono::ceil<std::chrono::seconds>(timeout + std::chrono::milliseconds(500));
  return ClampLeaseTtl(ttl.count(), election_timeout);
}

Renewal::Renewal(Node& node, int64_t session, Duration timeout,
                 std::optional<uint64_t> granted_after, Done done)
    : node_(node),
      session_(session),
      timeout_(timeout),
      done_(std::move(done)),
      confirmed_(granted_after) {}

Duration Renewal::AgeOf(uint64_t moment) const {
  return Duration(node_.loop().BootNanos() - moment);
}

Duration Renewal::pause() const {
  return std::min<Duration>(timeout_ / 6, std::chrono::seconds(2));
}

void Renewal::OnRequest() {
  has_uncovered_request_ = true;
  Schedule();
}

void Renewal::OnResponse() {
  if (!asking_ && (!confirmed_ || AgeOf(*confirmed_) >= pause())) Ask();
}

void Renewal::OnDisconnect() {
  lifetime_.End();
  node_.loop().Cancel(std::exchange(timer_, 0));
  if (has_uncovered_request_) Ask();
}

void Renewal::Schedule() {
  if (asking_ || timer_ != 0) return;
  const Duration wait = confirmed_ ? pause() - AgeOf(*confirmed_) : Duration(0);
  if (wait <= Duration(0)) return Ask();
  timer_ = node_.loop().After(wait, [this] { Ask(); });
}

void Renewal::Ask() {
  node_.loop().Cancel(std::exchange(timer_, 0));
  has_uncovered_request_ = false;
  asking_ = node_.loop().BootNanos();
  node_.leases().KeepAlive(session_,
                           lifetime_.IfAlive([this](const absl::Status& status, LeaseWord word) {
                             OnAnswer(status, word);
                           }));
  node_.loop().Post([] {});  // this turn's questions may have left already
}

void Renewal::OnAnswer(const absl::Status& status, const LeaseWord& word) {
  // After a failure `asking_` stays set, so that nothing is asked any more.
  if (!status.ok()) return done_(status);
  if (!word.found) return done_(absl::NotFoundError("the session has ended"));
  confirmed_ = std::exchange(asking_, std::nullopt);
  if (has_uncovered_request_ || !is_fresh()) {
    // The lease desk is not called from inside its own answer.
    const Duration wait = std::max(pause() - AgeOf(*confirmed_), Duration(0));
    timer_ = node_.loop().After(wait, [this] { Ask(); });
  }
  done_(absl::OkStatus());
}

}  // namespace keelson::server::zookeeper
