// Finds the containers whose host has vanished, without asking the store.
//
// A connection to such a container gets neither a response nor a reset. A timeout does not fit:
// even TCP_USER_TIMEOUT also ends the requests of a container that is only slow, or reads an upload
// late. So the watch knocks at a closed port, for which the container's kernel responds however
// busy its program is.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "base/owned_fd.h"

namespace keelson::net {

// One thread at a time. No function blocks.
class SilenceWatch {
 public:
  struct Target {
    int64_t port = 0;      // Of its service. The container's own firewall may drop the closed one.
    bool is_busy = false;  // It has open requests.
  };

  // Call it about once a second, with a monotonic time. The keys are IPv4 addresses. Returns those
  // that have left all attempts of the last seconds without a response.
  std::set<std::string> Poll(const std::map<std::string, Target>& targets, absl::Time now);

 private:
  struct Suspect {
    absl::Time since = {};
    int rounds = 0;
    std::deque<OwnedFd> attempts = {};
  };

  std::map<std::string, Suspect> suspects_;
  absl::Time last_round_ = absl::InfinitePast();
};

}  // namespace keelson::net
