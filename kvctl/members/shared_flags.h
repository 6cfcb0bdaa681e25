// The flags that a new member needs in order to behave as the running members do.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "kvctl/members/survey.h"

namespace keelson::kvctl {

struct SharedFlags {
  std::map<std::string, std::string> values;  // by the name of the flag
  std::vector<std::string> unknown;           // names of flags that are secret or follow no pattern
  bool is_reported = false;                   // etcd and older versions of kvd report no flags
};

// Asks the running members. Their names, hosts and ports are replaced by those of `successor`.
SharedFlags SharedFlagsFor(const client::Member& successor, const Invocation& invocation);

// A member listens on addresses, so a host name becomes 0.0.0.0.
std::string ListenHostFor(const std::string& host);

}  // namespace keelson::kvctl
