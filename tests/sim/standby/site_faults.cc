#include "tests/sim/standby/site_faults.h"

#include <chrono>

namespace keelson::sim {

Duration SiteFaults::UpTo(int64_t ms) {
  return cluster_.dice().Between(Duration(0), std::chrono::milliseconds(ms));
}

// The leader is the likeliest.
SimMember& SiteFaults::Any() {
  SimMember* const leader = cluster_.Leader();
  if (leader != nullptr && cluster_.dice().OneIn(4)) return *leader;
  return *cluster_.members()[cluster_.dice().Below(cluster_.members().size())];
}

void SiteFaults::Start() {
  Dice& dice = cluster_.dice();
  max_gap_ms_ = 4000 + static_cast<int64_t>(dice.Below(10'000));
  site_.latency = UpTo(dice.OneIn(3) ? 80 : 5);
  site_.lost_one_in = dice.OneIn(2) ? 0 : 300;
  site_.late_one_in = dice.OneIn(2) ? 0 : 100;
  if (dice.OneIn(3))
    cluster_.network().SetOdds({.drop_one_in = 200, .repeat_one_in = 200, .slow_one_in = 200});
  Next(++run_);
}

void SiteFaults::Stop() {
  ++run_;
  site_.lost_one_in = site_.late_one_in = 0;
  cluster_.HealEverything();
}

void SiteFaults::Next(uint64_t run) {
  cluster_.world().After(UpTo(max_gap_ms_), [this, run] {
    if (run != run_) return;
    Strike();
    Next(run);
  });
}

void SiteFaults::Strike() {
  ++count_;
  switch (cluster_.dice().Below(10)) {
    case 0:
      for (SimMember* const member : site_.members()) End(*member);
      return;
    case 1:
      return CutLink();
    case 2:
      return Pause(Any());
    case 3:
      return DelayFollower();
    case 4:
    case 5:
      return Isolate(Any());
    default:
      return End(Any());
  }
}

void SiteFaults::End(SimMember& member) {
  cluster_.dice().OneIn(2) ? member.Crash() : member.PowerLoss();
  cluster_.StartLater(member, UpTo(2500));
}

void SiteFaults::Pause(SimMember& member) {
  if (!member.up() || member.paused()) return;
  member.Pause();
  cluster_.world().After(UpTo(2000), [&member] { member.Resume(); });
}

void SiteFaults::Isolate(SimMember& member) {
  cluster_.world().Tell(member.name() + " is cut off");
  const Duration time = UpTo(4000);
  for (SimMember* const other : site_.members()) {
    if (other == &member) continue;
    cluster_.network().Cut(member.id(), other->id());
    cluster_.network().Cut(other->id(), member.id());
    cluster_.world().After(time, [this, a = member.id(), b = other->id()] {
      cluster_.network().Restore(a, b);
      cluster_.network().Restore(b, a);
    });
  }
}

void SiteFaults::DelayFollower() {
  SimMember* const leader = cluster_.Leader();
  SimMember& follower = Any();
  if (leader == nullptr || leader == &follower) return;
  cluster_.network().SetLag(leader->id(), follower.id(), UpTo(900));
  cluster_.world().After(UpTo(4000), [this, from = leader->id(), to = follower.id()] {
    cluster_.network().SetLag(from, to, Duration(0));
  });
}

void SiteFaults::CutLink() {
  cluster_.world().Tell("kvctl is cut off from " + site_.name);
  ++site_.cuts;
  cluster_.world().After(UpTo(5000), [this] { --site_.cuts; });
}

}  // namespace keelson::sim
