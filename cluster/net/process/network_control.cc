// The functions of network.h that another process calls.
#include <unistd.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/net/commands.h"
#include "cluster/net/data_plane.h"
#include "cluster/net/firewall/conntrack.h"
#include "cluster/net/firewall/kernel_watch.h"
#include "cluster/net/links/probe_target.h"
#include "cluster/net/network.h"
#include "cluster/net/process/hand_over.h"
#include "cluster/net/process/program_id.h"

namespace keelson::net {

bool AwaitEndOfService(const NetworkOptions& options) {
  const auto running = CallRunning(options.control_socket);
  if (!running.ok()) return false;
  const auto self = AskLine(running->get(), kWho);
  if (!self.ok() || *self != DescribeProcess(options.dns_port)) return false;
  (void)AwaitEnd(running->get(), 0);
  return true;
}

absl::Status RemoveNetwork(const NetworkOptions& options) {
  constexpr int kEndTimeoutSeconds = 10;
  const auto running = CallRunning(options.control_socket);
  if (running.ok()) {
    absl::Status ended = SendLine(running->get(), kEnd);
    if (ended.ok()) ended = AwaitEnd(running->get(), kEndTimeoutSeconds);
    if (!ended.ok()) return ended;
  }
  SystemCommands system;
  Conntrack conntrack;
  Commands& commands = options.commands != nullptr ? *options.commands : system;
  RemoveProbeTarget(commands);
  NetlinkTables netlink;
  KernelTables& tables = options.tables != nullptr ? *options.tables : netlink;
  DataPlane data_plane(commands, conntrack, tables, options.interfaces);
  const std::vector<std::string> problems = data_plane.Remove();
  ::unlink(options.state_file.c_str());
  ::unlink(options.control_socket.c_str());
  if (problems.empty()) return absl::OkStatus();
  return absl::InternalError(
      absl::StrCat("could not remove all of the network: ", absl::StrJoin(problems, "; ")));
}

}  // namespace keelson::net
