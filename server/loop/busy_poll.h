// Decides whether a loop that has run out of work looks for more before it sleeps. Waking a core
// that has halted costs more than a whole read, above all in a virtual machine.
//
// It polls only while short turns follow each other closely, and only on a core that nobody else
// wants: it yields between two looks, and pauses if others then keep the core for long. Loop thread
// only.
#pragma once

#include "server/seams/seams.h"

namespace keelson::server {

class BusyPoll {
 public:
  static constexpr Duration kLongest = std::chrono::microseconds(200);

  bool IsWorthIt(Instant now) const;
  // The loop had nothing to do for so long, polling or asleep.
  void Waited(Duration took);
  // A turn took so long.
  void Worked(Duration took);
  // The loop offered its core to others, and has it back.
  void Yielded(Instant from, Instant until);

 private:
  int closeness_ = 0;  // rises with short waits, falls with long ones
  Instant repaid_at_;  // when the time lost in long yields is made up for
};

}  // namespace keelson::server
