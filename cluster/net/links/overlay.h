// The way to the other hosts: a VXLAN device, and one route, neighbour and forwarding entry a host.
//
// Nothing is learned from packets. Each host derives the others' hardware addresses from their
// subnets, so nobody has to tell them, and traffic goes on while no process of ours runs.
#pragma once

#include <string>
#include <string_view>

#include "cluster/net/links/interfaces.h"
#include "cluster/net/network_state.h"

namespace keelson::net {

constexpr int kVxlanId = 1205;

// The hardware address of the VXLAN device of the host that has `subnet`.
std::string MacOf(const Subnet& subnet);

// Lines for `ip -batch` and `bridge -batch`.
struct OverlayBatch {
  std::string ip;
  std::string bridge;
};

// Asks `ip -json -details -batch` for all that OverlayChanges needs to know.
std::string OverlayQuestions(const Interfaces& interfaces);

// What is missing, wrong or too much. `ip_answers` is what OverlayQuestions printed and `fdb` what
// `bridge -json fdb show` did; both are empty if there is no such device.
OverlayBatch OverlayChanges(const NetworkState& state, const Interfaces& interfaces,
                            std::string_view ip_answers, std::string_view fdb);

}  // namespace keelson::net
