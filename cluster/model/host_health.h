// What the conditions that hosts publish mean for each host.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

struct HostProblem {
  // The worst comes first.
  enum class Kind {
    kEngine,    // The container engine does not respond.
    kNetwork,   // The host could not set up the containers' network.
    kIsolated,  // The other hosts cannot reach its containers, although they reach each other.
    kDisk,      // A disk is full.
    kDns,       // Its containers get no response from its name server.
    kPorts,     // A published port could not be opened.
    kPeer,  // It cannot reach the containers of a host, and neither host is known to be at fault.
  };
  Kind kind = Kind::kEngine;
  std::string message = {};  // A sentence without its subject: "has a full disk: ...".
  Millis since = 0;

  bool BlocksNewContainers() const { return kind <= Kind::kDisk; }
  friend bool operator==(const HostProblem&, const HostProblem&) = default;
};

// "engine down", "disk full", ...
const char* ProblemName(HostProblem::Kind kind);

// The problems of the host itself, the worst first. A lost host has none, since its report is out
// of date. The list has no kPeer.
std::vector<HostProblem> OwnProblemsOf(const HostView& host);

// Whether one of these problems blocks new containers.
bool IsBroken(const HostView& host);

// OwnProblemsOf, followed by one kPeer for each peer that does not respond and is not isolated.
std::vector<HostProblem> ProblemsOf(const ClusterView& view, const std::string& host);

// Whether the host should be able to open the port. A port that is published at one address is
// expected only on the host with that address.
bool IsExpectedOn(const HostInfo& host, const FailedPort& port);

// Returns the failed probe between two live hosts, in either direction, or else null.
const Condition* FailedProbeBetween(const ClusterView& view, const std::string& one,
                                    const std::string& other);

// Whether nothing is known to keep packets of host `from` away from the containers of host `to`.
bool CanReach(const ClusterView& view, const std::string& from, const std::string& to);

// Decides which hosts are at fault for failed probes. A probe shows only that one of two hosts, or
// the path between them, is broken. A host is therefore isolated only if
//
// - no live host reaches it,
// - at least two hosts that do reach another host have tried, and
// - fewer than half of the live hosts are in that state.
//
// If the network as a whole is broken, no host is isolated, and all containers stay where they are.
std::map<std::string, Condition> IsolatedHosts(const std::map<std::string, HostView>& hosts);

}  // namespace keelson::model
