// Brings the changes of the store to the connections of this member, revision by revision.
//
// The store commits many revisions at once. A connection that gets the response to its write calls
// AdvanceTo first, so that it has sent exactly the events up to that write.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/node/apply_observer.h"
#include "server/zookeeper/watch_table.h"

namespace keelson::server::zookeeper {

struct Event {
  EventType type;
  int64_t zxid;
  std::string_view path;
};

// A connection. None of these calls removes a listener.
class Listener {
 public:
  // The ACL of `node` decides whether the connection may see the event.
  virtual void OnEvent(const Event& event, const v1::Znode& node) = 0;
  // The session has ended or moved to another connection.
  virtual void OnSessionLost() = 0;
  virtual void OnSliceEnd() = 0;
  // Ends the connection without a response. `reason` is for the log, and may be empty.
  virtual void Close(std::string_view reason) = 0;

 protected:
  ~Listener() = default;
};

// Loop thread only.
class Dispatcher final : public ApplyObserver {
 public:
  virtual ~Dispatcher() = default;

  ConnectionId Add(Listener* listener);
  // Reports the changes of the session's record after the revision of the last AdvanceTo.
  void FollowSession(ConnectionId connection, int64_t session);
  void Remove(ConnectionId connection);
  void CloseAll(std::string_view reason);
  size_t connections() const { return listeners_.size(); }

  WatchTable& watches() { return watches_; }
  const WatchTable& watches() const { return watches_; }

  // While this holds, the store is ahead of the events that were dispatched.
  bool in_slice() const { return in_slice_; }
  void AdvanceTo(int64_t revision);
  // Asks for one call of OnSliceEnd.
  void ResumeAfterSlice(ConnectionId connection) { to_resume_.push_back(connection); }

  // Is set while the events of a long slice are dispatched, to the revision before that slice.
  std::optional<int64_t> before_long_slice() const { return before_long_slice_; }
  bool HasEventAfter(ConnectionId connection, int64_t revision) const {
    return listeners_.at(connection).last_event > revision;
  }

  std::vector<storage::KeyRange> BeginLongSlice(const LongSlice& slice) override;
  void OnPart(std::span<const storage::Change> changes) override;
  void BeginSlice(std::span<const storage::Change> changes) override;
  void EndSlice() override;
  void OnDiscontinuity() override;

 private:
  struct Entry {
    Listener* listener = nullptr;
    std::string session_key = {};
    int64_t last_event = 0;  // its revision
  };

  void DispatchNode(const storage::Change& change);
  void DispatchSession(const std::string& key);

  absl::btree_map<ConnectionId, Entry> listeners_;
  std::set<std::pair<std::string, ConnectionId>> sessions_;  // by the key of the record
  uint64_t last_id_ = 0;
  WatchTable watches_;
  bool in_slice_ = false;
  std::optional<int64_t> before_long_slice_;
  std::span<const storage::Change> rest_;  // of the slice
  std::vector<ConnectionId> to_resume_;
};

}  // namespace keelson::server::zookeeper
