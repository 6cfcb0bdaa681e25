// A port that this host should answer on, but can't.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/net/network_state.h"

namespace keelson::net {

struct PortProblem {
  Protocol protocol = Protocol::kTcp;
  std::string address;  // "": all of the host
  uint16_t port = 0;
  int error = 0;  // errno
};

// A socket that is listened on, by its SocketName. Does not own it.
struct NamedSocket {
  std::string name;
  int fd = -1;
};

}  // namespace keelson::net
