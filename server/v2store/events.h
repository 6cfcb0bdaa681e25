// Turns the changes of the store into the events of etcd's v2 API.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "proto/keelson/v2.pb.h"
#include "storage/mvcc/read_view.h"

namespace keelson::server::v2 {

// `changes` are whole revisions in order, but may lack the keys that do not concern the watcher.
// A v2 write makes one event, a refresh none, and a v3 write one for each key that is a path.
std::vector<v1::V2Event> EventsOf(std::span<const storage::Change> changes);

// The same for changes that may begin and end inside a revision. `view` has the rest.
absl::StatusOr<std::vector<v1::V2Event>> EventsOfPart(const storage::ReadView& view,
                                                      std::span<const storage::Change> changes);

inline bool RemovesDirectory(const v1::V2Event& event) {
  return event.node().dir() &&
         (event.action() == v1::V2Event::DELETE || event.action() == v1::V2Event::EXPIRE);
}

// Whether a watcher of `path` receives the event.
bool Concerns(const v1::V2Event& event, std::string_view path, bool recursive);

}  // namespace keelson::server::v2
