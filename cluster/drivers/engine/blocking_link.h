// The seam between the engine and work that runs beside the loop.
#pragma once

#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

// Any thread.
class BlockingLink {
 public:
  virtual ~BlockingLink() = default;

  template <typename T>
  absl::StatusOr<T> Run(const Operation<T>& operation) const {
    const auto reply = Call(operation.request);
    if (!reply.ok()) return reply.status();
    return operation.read(*reply);
  }

  // Returns the response, whatever its status is. Unavailable: the engine is unreachable.
  virtual absl::StatusOr<Reply> Call(const Request& request) const = 0;
};

}  // namespace keelson::engine
