// Watches that require a leader, while there is none.
//
// etcd refuses them at once. Programs that watch much then ask again thousands of times a second,
// which keeps the members from electing a leader. Here such a watch waits for one: at most for an
// election timeout, and is refused then.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "server/seams/seams.h"

namespace keelson::server {

class Call;
class Methods;
class Node;

// Loop thread only.
class LeaderWait {
 public:
  // `node` outlives it, and it the calls.
  explicit LeaderWait(Node& node) : node_(node) {}
  ~LeaderWait();
  LeaderWait(const LeaderWait&) = delete;
  LeaderWait& operator=(const LeaderWait&) = delete;

  // REQUIRES: Watch has been added.
  void Extend(Methods& methods);

 private:
  struct Waiting {
    std::function<void()> go_on;
    Instant until;
  };
  void Wait(std::function<void()> go_on);
  void Look();

  Node& node_;
  Loop::TimerId timer_ = 0;  // 0: nobody waits
  std::vector<Waiting> waiting_;
};

}  // namespace keelson::server
