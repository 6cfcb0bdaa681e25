#include "server/zookeeper/dispatcher.h"

#include "server/znodes/records.h"
#include "server/zookeeper/mutants.h"

namespace keelson::server::zookeeper {

ConnectionId Dispatcher::Add(Listener* listener) {
  const ConnectionId id{++last_id_};
  listeners_[id].listener = listener;
  return id;
}

void Dispatcher::FollowSession(ConnectionId connection, int64_t session) {
  std::string& key = listeners_.at(connection).session_key;
  key = zookeeper_keys::SessionKey(session);
  sessions_.emplace(key, connection);
}

void Dispatcher::Remove(ConnectionId connection) {
  sessions_.erase({listeners_.at(connection).session_key, connection});
  listeners_.erase(connection);
  watches_.RemoveAll(connection);
}

void Dispatcher::CloseAll(std::string_view reason) {
  for (const auto& [id, entry] : listeners_) entry.listener->Close(reason);
}

std::vector<storage::KeyRange> Dispatcher::BeginLongSlice(const LongSlice& slice) {
  if (!slice.may_change_tree || listeners_.empty()) return {};
  before_long_slice_ = slice.first_revision - 1;
  std::vector wanted{storage::KeyRange::Prefix(zookeeper_keys::kSessions)};
  if (watches_.watches() > 0) wanted.push_back(storage::KeyRange::Prefix(zookeeper_keys::kStat));
  return wanted;
}

void Dispatcher::OnPart(std::span<const storage::Change> changes) {
  if (!before_long_slice_) return;
  rest_ = changes;
  AdvanceTo(INT64_MAX);
}

void Dispatcher::BeginSlice(std::span<const storage::Change> changes) {
  in_slice_ = true;
  before_long_slice_.reset();
  rest_ = changes;
}

void Dispatcher::AdvanceTo(int64_t revision) {
  for (; !rest_.empty() && rest_.front().rev.main <= revision; rest_ = rest_.subspan(1)) {
    const std::string_view key = rest_.front().now->key;
    if (key.starts_with(zookeeper_keys::kSessions)) DispatchSession(std::string(key));
    if (watches_.watches() > 0 && key.starts_with(zookeeper_keys::kStat))
      DispatchNode(rest_.front());
  }
}

void Dispatcher::EndSlice() {
  AdvanceTo(INT64_MAX);
  in_slice_ = false;
  for (const ConnectionId id : std::exchange(to_resume_, {})) {
    if (const auto found = listeners_.find(id); found != listeners_.end()) {
      found->second.listener->OnSliceEnd();
    }
  }
}

// The clients connect again, and setWatches then reports what they have missed.
void Dispatcher::OnDiscontinuity() {
  if (!kMutantWatchesSurviveSnapshot) CloseAll("");
}

void Dispatcher::DispatchNode(const storage::Change& change) {
  // Before the tree exists, etcd's clients can write any key with this prefix.
  if (change.now->key.find('\0') == std::string::npos) return;
  const std::string path = zookeeper_keys::PathOfStatKey(change.now->key);
  if (!path.starts_with('/') || !watches_.MayConcern(path)) return;
  const auto before = DecodeZnode(change.prev);
  const auto after = DecodeZnode(change.deleted ? nullptr : change.now);
  if (!before.ok() || !after.ok()) return CloseAll("the record of a znode is damaged");
  const auto type =
      zookeeper_keys::EventOf(*before ? &**before : nullptr, *after ? &**after : nullptr);
  if (!type) return;
  for (const ConnectionId id : watches_.Trigger(*type, path)) {
    Entry& entry = listeners_.at(id);
    entry.last_event = change.rev.main;
    entry.listener->OnEvent({*type, change.rev.main, path}, *after ? **after : **before);
  }
}

void Dispatcher::DispatchSession(const std::string& key) {
  auto follower = sessions_.lower_bound({key, ConnectionId{}});
  for (; follower != sessions_.end() && follower->first == key; ++follower) {
    listeners_.at(follower->second).listener->OnSessionLost();
  }
}

}  // namespace keelson::server::zookeeper
