// Containers that may run only for as long as their host can prove that no other one has them
// (cluster/agent/tasks/exclusive_locks.h), and which of them has to end.
//
// The agent writes into a file until when each may run, and puts that off while the store answers.
// `kvagent net` reads the file, so that it holds also while the agent is stuck, paused or dead.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::net {

struct Guarded {
  std::string slot = {};       // whose lock the host holds; stored as "seat"
  std::string container = {};  // its id in the engine; "": not made yet
  int64_t until = 0;           // milliseconds on the machine's monotonic clock; 0: the lock is lost
};

struct GuardFile {
  int64_t lease = 0;                        // by which the host has them
  std::map<std::string, Guarded> all = {};  // by allocation
};

std::string ToText(const GuardFile& file);
// Of what is no such file nothing is known.
GuardFile ReadGuardFile(std::string_view text);

// The containers whose time is over.
std::vector<std::string> Overdue(const GuardFile& file, int64_t now);

}  // namespace keelson::net
