// Decides when the alert of a problem begins, repeats and ends. It has no effect.
#pragma once

#include <map>
#include <string>

#include "cluster/model/event_records.h"
#include "cluster/status/problem.h"

namespace keelson::events {

// By Problem::id.
using Alerts = std::map<std::string, model::StoredEvent>;

model::StoredEvent AlertOf(const status::Problem& problem, model::Millis now);

class AlertTracker {
 public:
  // Returns the events to store and send, given the alerts that are `open`.
  Alerts Changes(const Alerts& open, const model::ClusterView& view, model::Millis now,
                 const status::Observations& observed = {});

 private:
  // By id. A new leader counts again, unless a record has the start of the problem.
  std::map<std::string, model::Millis> present_since_;
  std::map<std::string, model::Millis> absent_since_;
};

}  // namespace keelson::events
