#include "server/v3/leader_wait.h"

#include <string>
#include <utility>

#include "server/api/gate.h"
#include "server/api/methods.h"
#include "server/node/node.h"

namespace keelson::server {

LeaderWait::~LeaderWait() { node_.loop().Cancel(timer_); }

void LeaderWait::Extend(Methods& methods) {
  methods.Surround(
      "/etcdserverpb.Watch/Watch",
      [this](std::shared_ptr<Call> call, std::string_view request, const Methods::Start& go_on) {
        if (node_.HasLeader() || !RequiresLeader(call->context())) {
          return go_on(std::move(call), request);
        }
        // The messages of a stream come later, so there are no request bytes to keep.
        Wait([call = std::move(call), go_on] { go_on(call, {}); });
      });
}

void LeaderWait::Wait(std::function<void()> go_on) {
  waiting_.push_back({std::move(go_on), node_.loop().Now() + node_.options().election_timeout});
  if (timer_ == 0) {
    timer_ = node_.loop().After(node_.options().heartbeat, [this] { Look(); });
  }
}

void LeaderWait::Look() {
  timer_ = 0;
  const Instant now = node_.loop().Now();
  for (Waiting& one : std::exchange(waiting_, {})) {
    if (node_.HasLeader() || one.until <= now) {
      one.go_on();
    } else {
      waiting_.push_back(std::move(one));
    }
  }
  if (!waiting_.empty() && timer_ == 0) {
    timer_ = node_.loop().After(node_.options().heartbeat, [this] { Look(); });
  }
}

}  // namespace keelson::server
