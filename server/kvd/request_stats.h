// Tells of unary calls that take longer than is wanted, in etcd's words and fields ("request stats").
// Each such call costs some looks at the clock and copies of what it says, so it is for those who
// ask for it (--warning-unary-request-duration).
#pragma once

#include <functional>
#include <string_view>

#include "base/logger.h"
#include "server/api/methods.h"
#include "server/seams/seams.h"

namespace keelson::server {

// Loop thread only.
class RequestStats {
 public:
  // `logger` outlives it. `now` reads a monotonic clock.
  RequestStats(const Logger& logger, Duration than, std::function<Instant()> now);

  // Looks at all unary methods that `methods` has now, and outlives them.
  void Extend(Methods& methods);

 private:
  class WatchedCall;
  // What one call came to.
  struct Outcome {
    Duration took{};
    std::string_view method;
    std::string_view peer;
    std::string_view request;
    size_t answer_bytes = 0;
    std::string answer;  // "" for one that was sent in parts
  };
  void Tell(const Outcome& outcome) const;

  const Logger& logger_;
  const Duration than_;
  const std::function<Instant()> now_;
};

}  // namespace keelson::server
