// Turns the store's changes into events about hosts, tasks and rollouts.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/event_records.h"

namespace keelson::control {

// Yields the events from its construction on. A change that yields the same event as the previous
// change of its record is skipped.
class EventStream {
 public:
  // With `app`, the stream has only the events of that application and its tasks.
  EventStream(const Context& context, std::optional<AppId> app);

  // Waits for at least one event. PermissionDenied if the user may not see the applications.
  // REQUIRES: the stream outlives the future, and the previous future is ready.
  Future<std::vector<model::Event>> Next();

  // Ends the stream: Next fails with Cancelled. Thread-safe.
  void Cancel() { watcher_->Cancel(); }

 private:
  // Updates the view. Returns the event that the change stands for, if it concerns `app_`.
  std::optional<model::Event> Apply(const client::WatchEvent& change);

  const Context& context_;
  const std::optional<AppId> app_;
  const std::unique_ptr<client::Watcher> watcher_;
  model::ClusterView view_;
  std::map<std::string, model::Event> latest_;  // by key
};

// The stored events from `since` until before `until`, sorted by time.
Future<std::vector<model::StoredEvent>> ReadEvents(const Context& context, std::optional<AppId> app,
                                                   model::Millis since, model::Millis until);

}  // namespace keelson::control
