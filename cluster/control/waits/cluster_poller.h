// Reads the cluster again and again for a use case that waits for the effect of a stored change.
#pragma once

#include <optional>

#include "cluster/control/cluster_reader.h"

namespace keelson::control {

class ClusterPoller {
 public:
  // With `app`, reads as ClusterReader::ReadIntact does.
  ClusterPoller(const Context& context, const std::optional<AppId>& app)
      : context_(context), reader_(context, app), needs_intact_(app.has_value()) {}

  // Yields the next view: at once on the first call, and after a pause on later ones.
  //
  // Unavailable if the cluster has had no scheduler for too long, since nothing would end the
  // wait. If the store or the scheduler is unavailable, the outcome of the error is unknown: the
  // stored change may still be carried out.
  // REQUIRES: the poller outlives the future, and no other call is in progress.
  Future<model::ClusterView> Next();

  // The store's revision at the last view.
  int64_t revision() const { return reader_.revision(); }

 private:
  using Instant = client::EventLoop::Instant;

  Instant Now() const { return client::EventLoop(context_.client).Now(); }
  absl::Status CheckScheduler() const;

  const Context& context_;
  ClusterReader reader_;
  const bool needs_intact_;
  std::optional<Instant> last_read_;           // its beginning
  std::optional<Instant> no_scheduler_since_;  // absent if the last view had a scheduler
  bool has_hosts_ = false;                     // in the last view
};

}  // namespace keelson::control
