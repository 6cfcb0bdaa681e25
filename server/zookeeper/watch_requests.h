// Serves the requests that set, check or remove watches without reading a node for the client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/zookeeper/dispatcher.h"
#include "server/zookeeper/request.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server::zookeeper {

// ResourceExhausted, which ends the connection, if the table refuses the watch.
absl::Status AddWatch(WatchTable& table, ConnectionId connection, std::string_view path,
                      WatchKinds kind);

// Serves addWatch, checkWatches and removeWatches.
absl::StatusOr<Error> ChangeWatch(const Request& request, WatchTable& table,
                                  ConnectionId connection);

// A setWatches, with which a client restores its watches after it has connected again. A watch
// whose event the client has missed fires at once.
class WatchRestorer {
 public:
  // Returns nothing if the request cannot be read. `request` outlives the restorer.
  static std::optional<WatchRestorer> Parse(const Request& request);

  // Restores up to `max_watches`, and returns whether it is done.
  // REQUIRES: the events up to the view's revision were dispatched.
  absl::StatusOr<bool> Step(const storage::ReadView& view, WatchTable& table,
                            ConnectionId connection, size_t max_watches,
                            absl::FunctionRef<void(const Event&)> fire);

 private:
  // In the order of the request's lists.
  enum class List { kData, kExists, kChildren, kPersistent, kRecursive };

  absl::StatusOr<std::optional<EventType>> MissedEvent(const storage::ReadView& view, List list,
                                                       std::string_view path) const;

  int64_t seen_zxid_ = 0;
  std::vector<std::pair<List, std::string_view>> watches_;
  size_t next_ = 0;
};

}  // namespace keelson::server::zookeeper
