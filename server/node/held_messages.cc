#include "server/node/held_messages.h"

#include <algorithm>
#include <utility>

namespace keelson::server {
namespace {

constexpr Duration kClosely = std::chrono::microseconds(500);
constexpr Duration kLately = std::chrono::seconds(1);

void Release(std::optional<raft::Message>& held, std::vector<raft::Message>& out) {
  if (held) out.push_back(*std::exchange(held, std::nullopt));
}

}  // namespace

bool IsCommitNotice(const raft::Message& message) {
  const auto* append = std::get_if<raft::AppendRequest>(&message.body);
  return append != nullptr && append->entries.empty() && append->read.IsNone();
}

std::vector<raft::Message> HeldMessages::Pass(std::vector<raft::Message> messages, Instant now) {
  std::vector<raft::Message> out;
  out.reserve(messages.size());
  for (raft::Message& message : messages) {
    if (std::optional<raft::Message>* place = PlaceFor(message, now)) {
      *place = std::move(message);
      continue;
    }
    // The answer to a read, or a hand-over, must not find the follower behind.
    Release(followers_[message.to].notice, out);
    out.push_back(std::move(message));
  }
  return out;
}

std::optional<raft::Message>* HeldMessages::PlaceFor(const raft::Message& message, Instant now) {
  Follower& follower = followers_[message.to];
  if (const auto* heartbeat = std::get_if<raft::Heartbeat>(&message.body)) {
    return heartbeat->spare ? &follower.question : nullptr;
  }
  if (std::holds_alternative<raft::ReadIndexResponse>(message.body)) ClientsWaitAt(message.to, now);
  if (!std::holds_alternative<raft::AppendRequest>(message.body)) return nullptr;
  follower.notice.reset();  // every append tells the commit index
  if (!IsCommitNotice(message)) {
    follower.writes_follow = now < follower.close_until;
    return nullptr;
  }
  follower.close_until = now + kClosely;
  return follower.writes_follow && now >= follower.clients_until ? &follower.notice : nullptr;
}

void HeldMessages::ClientsWaitAt(raft::NodeId follower, Instant now) {
  followers_[follower].clients_until = now + kLately;
}

void HeldMessages::RoundConfirmed() {
  for (auto& [id, follower] : followers_) follower.question.reset();
}

std::vector<raft::Message> HeldMessages::TakeAll() {
  std::vector<raft::Message> out;
  for (auto& [id, follower] : followers_) {
    Release(follower.notice, out);
    Release(follower.question, out);
  }
  return out;
}

bool HeldMessages::empty() const {
  return std::none_of(followers_.begin(), followers_.end(),
                      [](const auto& one) { return one.second.notice || one.second.question; });
}

}  // namespace keelson::server
