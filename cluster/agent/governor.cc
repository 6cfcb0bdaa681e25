#include "cluster/agent/governor.h"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/model/keys.h"
#include "cluster/model/place.h"

namespace keelson::agent {
namespace {

constexpr absl::Duration kGovernorPause = absl::Seconds(1);
constexpr absl::Duration kUntilKnown = absl::Milliseconds(100);

// Of allocations from before there were places; and places that were left behind.
std::vector<schedule::Change> MissingPlaces(const model::ClusterView& view) {
  std::vector<schedule::Change> changes;
  for (const auto& [name, container] : view.containers()) {
    if (container.has_place == container.allocation.has_value()) continue;
    schedule::Change place{model::PlaceKey(name.host, name.id), std::nullopt};
    if (container.allocation) place.value = model::ToJson(model::PlaceOf(*container.allocation));
    changes.push_back(std::move(place));
  }
  return changes;
}

// Whether containers are meant to be on that host that could run elsewhere.
bool HasMovable(const model::ClusterView& view, const std::string& host) {
  for (auto one = view.containers().lower_bound({host, ""}); one != view.containers().end();
       ++one) {
    const auto& [name, container] = *one;
    if (name.host != host) break;
    if (!container.allocation || container.allocation->slot == 0) continue;
    if (!container.state || container.state->phase != model::Phase::kComplete) return true;
  }
  return false;
}

}  // namespace

Governor::Governor(const client::Client& client, client::internal::Scheduler& loop,
                   Follower& follower, Options options)
    : client_(client),
      loop_(loop),
      follower_(follower),
      options_(std::move(options)),
      planner_(follower.view()),
      at_once_(options_.at_once),
      writer_(client, loop, follower) {}

void Governor::SetLease(int64_t lease) {
  lease_ = lease;
  Look();
}

void Governor::Look() {
  if (!follower_.is_complete() || lease_ == 0 || busy_) return;
  if (reigns()) return Place();
  if (follower_.view().scheduler().empty()) Campaign();
}

void Governor::LookIn(absl::Duration pause) {
  const client::internal::Instant when = loop_.Now() + pause;
  if (timer_ != client::internal::Scheduler::kNoTimer && looks_at_ <= when) return;
  loop_.Cancel(timer_);
  looks_at_ = when;
  timer_ = loop_.After(pause, [this, alive = alive_] {
    if (!*alive) return;
    timer_ = client::internal::Scheduler::kNoTimer;
    Look();
  });
}

// A lease of its own, which ends sooner than that of a host: nobody places anything until then.
void Governor::Campaign() {
  busy_ = true;
  client_.leases()
      .GrantAsync(ttl_seconds_)
      .Then([this, alive = alive_](const absl::StatusOr<client::LeaseGrantResult>& granted) {
        if (!*alive) return;
        if (granted.ok()) return Claim(*granted);
        busy_ = false;
        LookIn(kGovernorPause);
      });
}

void Governor::Claim(const client::LeaseGrantResult& granted) {
  client::Txn txn;
  txn.If(client::Compare::CreateRevision(model::kElection).Equals(0))
      .Then(client::Op::Put(model::kElection, options_.host, {.lease = granted.id}));
  client_.kv().CommitAsync(txn).Then(
      [this, alive = alive_, granted](const absl::StatusOr<client::TxnResult>& result) {
        if (!*alive) return;
        busy_ = false;
        // The watch may have told of the next vacancy meanwhile.
        if (!result.ok() || !result->succeeded) return LookIn(kGovernorPause);
        token_ = result->header.revision;
        keeper_ = client_.leases().KeepAlive(
            granted, {.on_renewed =
                          [this, alive](const client::LeaseRenewResult& renewed) {
                            if (*alive) OnRenewed(renewed.header.raft_term);
                          },
                      .on_lost =
                          [this, alive] {
                            if (*alive) OnLeaseLost();
                          }});
        knows_places_ = false;
        options_.log("places the containers of all hosts from now on", "");
        Look();
      });
}

void Governor::Abdicate() {
  if (std::exchange(token_, 0) == 0) return;
  // Ends later: this may be the keeper's own call.
  loop_.Post([keeper = std::exchange(keeper_, nullptr)] {});
  options_.log("no longer places containers", "another agent does");
  LookIn(kGovernorPause);
}

// On a host that is too busy to renew it in time the next one lasts longer.
void Governor::OnLeaseLost() {
  constexpr int64_t kMostSeconds = 16;
  ttl_seconds_ = std::min(2 * ttl_seconds_, kMostSeconds);
  Abdicate();
}

void Governor::OnRenewed(uint64_t term) {
  const uint64_t before = std::exchange(term_, term);
  if (before != 0 && before != term) pace_.OnNewLeader(loop_.Now());
}

void Governor::AwaitLostHosts() {
  const client::internal::Instant now = loop_.Now();
  std::set<std::string> lost;
  for (const auto& [name, host] : follower_.view().hosts()) {
    if (!host.live && HasMovable(follower_.view(), name)) lost.insert(name);
  }
  pace_.Look(lost, follower_.view().hosts().size(), now);
  const std::set<std::string>& waiting = pace_.waiting();
  for (const std::string& name : awaited_) {
    if (!waiting.contains(name)) follower_.SetAwaited(name, false);
  }
  for (const std::string& name : waiting) follower_.SetAwaited(name, true);
  awaited_ = waiting;
  const bool awaits = !waiting.empty();
  if (awaits) LookIn(std::min(kGovernorPause, pace_.Next(now)));
  if (std::exchange(awaits_, awaits) == awaits) return;
  options_.log(awaits ? "containers of lost hosts are replaced slowly"
                      : "no container of a lost host waits any longer",
               awaits ? pace_.Reason(now) : "");
}

void Governor::Place() {
  // What changes while it rests is decided together.
  const client::internal::Instant begin = loop_.Now();
  if (begin < rests_until_) return LookIn(rests_until_ - begin);
  // What the one before it has placed may still be on its way.
  if (!follower_.HasAllOf(token_)) return LookIn(kUntilKnown);
  AwaitLostHosts();
  std::vector<schedule::Change> changes = planner_.Decide(options_.now(), at_once_);
  if (changes.empty() && !knows_places_) {
    changes = MissingPlaces(follower_.view());
    knows_places_ = changes.empty();
  }
  const client::internal::Instant end = loop_.Now();
  rests_until_ = end + (end - begin);
  // The lease of this reign is renewed in between.
  constexpr size_t kLeastAtOnce = 100;
  if (end - begin > absl::Milliseconds(200)) at_once_ = std::max(at_once_ / 2, kLeastAtOnce);
  if (end - begin < absl::Milliseconds(50)) at_once_ = std::min(at_once_ * 2, options_.at_once);
  if (changes.empty()) return;
  busy_ = true;
  writer_.Write(std::move(changes), token_, GoOn(),
                [this](FencedWriter::End how) { OnWritten(how); });
}

FencedWriter::More Governor::GoOn() {
  constexpr size_t kMost = 4000;  // the log of the view knows of some more
  return [this, token = token_, rests_until = rests_until_, decided = size_t{0}]() mutable {
    std::vector<schedule::Change> changes;
    // As for a first decision. It may have been told to rest: the store began anew.
    const bool may = follower_.is_complete() && token_ == token && rests_until_ == rests_until;
    if (may && decided < kMost) changes = planner_.GoOn(options_.now(), at_once_);
    decided += changes.size();
    return changes;
  };
}

void Governor::OnWritten(FencedWriter::End how) {
  busy_ = false;
  if (how == FencedWriter::End::kWritten) return Look();
  if (how == FencedWriter::End::kDeposed) Abdicate();
  LookIn(kGovernorPause);
}

}  // namespace keelson::agent
