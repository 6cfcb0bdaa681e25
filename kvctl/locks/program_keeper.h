// The process between kvctl and a program that it runs. It is the program's parent, so that the
// program's group ends also if kvctl is killed, and adopts what the program leaves behind, so that
// it knows when the last one has ended.
//
//   running --order, or kvctl died--> ending: SIGTERM --patience is over--> SIGKILL
//      |                                 |
//      | the program ended               | nobody is left in the group
//      +---------------------------------+--> report kEnded, exit
//
// With `end_leftovers` the program's own end leads to "ending", too.
#pragma once

#include <cstdint>

#include "base/spawn.h"

namespace keelson::kvctl {

// From kvctl to the keeper: end the group, with SIGKILL after `patience_ms`.
struct KeeperOrder {
  int64_t patience_ms;
};

// From the keeper to kvctl. The first is kStarted or kNotStarted; the last kNotStarted or kEnded.
struct KeeperReport {
  enum class Kind : int32_t {
    kStarted,     // value: the id of the program and of its group
    kNotStarted,  // value: errno
    kStopped,     // value: the signal that stopped the program
    kEnded,       // value: its exit status, as a shell has it
  };
  Kind kind;
  int32_t value;
};

struct KeeperTask {
  const Spawner* spawner;
  bool end_leftovers;
  int64_t patience_ms;
};

// The keeper's whole life. It is forked off a process with other threads, so it does only what a
// signal handler may do. `channel` is a socket to kvctl.
[[noreturn]] void KeepProgram(int channel, const KeeperTask& task);

}  // namespace keelson::kvctl
