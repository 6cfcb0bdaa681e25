// The network namespaces of the containers on the bridge, found without the engine or the agent.
#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "cluster/net/ipv4.h"

namespace keelson::net {

// Names a namespace by one of its processes. An open descriptor would keep the namespace and its
// device alive after the container has ended.
struct NetworkNamespace {
  pid_t process = 0;
  ino_t inode = 0;
  int port = 0;  // the index of the host's device that leads to it; new with every start

  // Calls `work` with this thread in the namespace. Sockets and programs that `work` creates stay
  // there. Returns false, without a call, if the process has ended or the kernel refuses.
  bool Enter(const std::function<void()>& work) const;
  bool Exists() const;
};

using ContainerNamespaces = std::map<Ipv4, NetworkNamespace>;

// Sets `namespaces` to those that are connected to `bridge`, by their address in `subnet`. Reads
// /proc only if one of them is new. Continues after a namespace that the kernel refuses to open,
// and returns that error. If `deleted` is set, deletes the device of each ended container whose
// address is in use again, and reports that address.
absl::Status UpdateContainerNamespaces(const std::string& bridge, const Subnet& subnet,
                                       ContainerNamespaces& namespaces,
                                       const std::function<void(Ipv4)>& deleted = nullptr);

}  // namespace keelson::net
