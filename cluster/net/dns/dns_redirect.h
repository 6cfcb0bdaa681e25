// Makes 127.0.0.11, Docker's name server, lead to this host's name server in each container.
//
// The engine's own server at that address knows the container names and host names of all projects
// on the bridge, and would answer with them. A rule in the container's namespace passes the queries
// to the gateway instead. In the moment between the start of a container and that rule, the engine
// still answers; it forwards all names that it does not know to the gateway.
#pragma once

#include <map>

#include "absl/status/status.h"
#include "cluster/net/links/container_namespaces.h"

namespace keelson::net {

class Commands;
struct NetworkState;

// Whether the namespace exists and does not have the rule. Any thread; it blocks.
bool LacksDnsRedirect(Commands& commands, const NetworkNamespace& space);

// One thread at a time; every call blocks.
class DnsRedirect {
 public:
  explicit DnsRedirect(Commands& commands) : commands_(commands) {}

  // Adds the rule to the state's containers that lack it, and removes it from those that need the
  // engine's server. Continues after a failure, and returns the first one.
  absl::Status Reconcile(const NetworkState& state, const ContainerNamespaces& namespaces);

  // While this is set, all containers in a network of the engine use the engine's server. A
  // successor of an older version would neither know their names nor remove the rule.
  void set_expects_successor(bool expects) { expects_successor_ = expects; }

 private:
  void ReleaseGuests(const ContainerNamespaces& namespaces);

  Commands& commands_;
  bool expects_successor_ = false;
  std::map<Ipv4, int> redirected_;  // the port of the namespace that has the rule
  ContainerNamespaces guests_;      // Their own name server must work again after they have left.
};

}  // namespace keelson::net
