// The network devices of a host in the overlay.
#pragma once

#include <string>

namespace keelson::net {

struct Interfaces {
  std::string bridge = "keelson0";    // made by the engine, with the containers in it
  std::string vxlan = "keelson-vx";   // ours: the way to other hosts
  std::string tunnel = "keelson-wg";  // ours: the encrypted way to other hosts
};

}  // namespace keelson::net
