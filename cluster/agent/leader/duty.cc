#include "cluster/agent/leader/duty.h"

namespace keelson::agent {

Background RunDuty(LeaderContext context, absl::Duration interval, DutyRound round,
                   std::function<void()> deposed) {
  while (true) {
    KEELSON_AWAIT(context.Sleep(interval));
    while (context.current_fence()) {
      const Leadership leader(context, context.current_fence().value());
      Scope rounds;
      while (leader.holds()) {
        if (rounds.is_idle()) rounds.Spawn(round(leader));
        KEELSON_AWAIT(context.Sleep(interval));
      }
      if (deposed) deposed();
    }
  }
}

}  // namespace keelson::agent
