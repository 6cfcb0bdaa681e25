#include "cluster/net/firewall/kernel_watch.h"

#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>
// The kernel's headers must follow those of the C library.
#include <linux/netconf.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>

#include <fstream>
#include <utility>

#include "cluster/net/firewall/client_source_rule.h"
#include "cluster/net/firewall/engine_firewall.h"
#include "cluster/net/firewall/flush_guard.h"
#include "cluster/net/links/netlink.h"

namespace keelson::net {
namespace {

absl::StatusOr<OwnedFd> SubscribeToRules() {
  return OpenNetlink(NETLINK_NETFILTER, 1u << (NFNLGRP_NFTABLES - 1));
}

bool IsDeletion(int type) {
  return type == NFT_MSG_DELTABLE || type == NFT_MSG_DELCHAIN || type == NFT_MSG_DELRULE ||
         type == NFT_MSG_DELSET || type == NFT_MSG_DELSETELEM;
}

// The table is the first attribute of every message about a table, chain, rule, set or element.
std::string_view TableOf(const NetlinkMessage& message) {
  return message.Text(sizeof(nfgenmsg), NFTA_TABLE_NAME);
}

bool AffectsContainers(const NetlinkMessage& message) {
  const int type = NFNL_MSG_TYPE(message.type);
  const std::string_view table = TableOf(message);
  if (table == "keelson") return IsDeletion(type);
  return table == "filter" || table == kEngineTable || table == kFirewalldTable;
}

// Returns bytes that change with the number and the size of the rules in iptables-legacy's table
// "filter". The structure and the option are IPT_SO_GET_INFO's, whose header is not valid C++.
std::string SummarizeLegacyRules() {
  constexpr int kGetInfo = 64;
  struct {
    char name[32] = "filter";
    uint32_t numbers[13] = {};  // the offsets of the chains, and the rules' number and size
  } info;
  // Asking for a table that does not exist would create it.
  std::ifstream tables("/proc/net/ip_tables_names");
  std::string table;
  while (tables >> table && table != "filter") {
  }
  if (table != "filter") return "";
  const OwnedFd socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  socklen_t size = sizeof info;
  if (::getsockopt(socket.get(), IPPROTO_IP, kGetInfo, &info, &size) != 0) return "";
  return {reinterpret_cast<const char*>(info.numbers), sizeof info.numbers};
}

}  // namespace

KernelWatch::KernelWatch(asio::io_context& loop, Interfaces interfaces, Events events)
    : loop_(loop),
      interfaces_(std::move(interfaces)),
      events_(std::move(events)),
      legacy_poll_(loop, [this] { PollLegacyRules(); }),
      legacy_summary_(SummarizeLegacyRules()) {}

absl::Status KernelWatch::Start() {
  auto links = OpenNetlink(NETLINK_ROUTE,
                           RTMGRP_LINK | RTMGRP_IPV4_ROUTE | 1u << (RTNLGRP_IPV4_NETCONF - 1));
  auto rules = SubscribeToRules();
  absl::Status status = links.status();
  status.Update(rules.status());
  if (links.ok()) {
    links_ = std::make_unique<WatchedSocket>(loop_, *std::move(links), [this] { ReadLinks(); });
  }
  if (rules.ok()) {
    rules_ = std::make_unique<WatchedSocket>(loop_, *std::move(rules), [this] { ReadRules(); });
  }
  PollLegacyRules();
  return status;
}

void KernelWatch::ReadLinks() {
  const auto vxlan = static_cast<int32_t>(::if_nametoindex(interfaces_.vxlan.c_str()));
  const auto tunnel = static_cast<int32_t>(::if_nametoindex(interfaces_.tunnel.c_str()));
  const auto bridge = static_cast<int32_t>(::if_nametoindex(interfaces_.bridge.c_str()));
  bool disturbed = false;
  bool paths = false;
  bool containers = false;
  const bool complete = ReadNetlink(links_->fd(), [&](const NetlinkMessage& message) {
    // The removal of an address removes a route, too.
    if (message.type == RTM_DELROUTE) {
      const auto device = message.Number(sizeof(rtmsg), RTA_OIF);
      paths |= device == vxlan || device == tunnel;
    }
    if (message.type == RTM_NEWNETCONF)
      disturbed |= message.Number(sizeof(netconfmsg), NETCONFA_IFINDEX) == NETCONFA_IFINDEX_ALL;
    if (message.type != RTM_NEWLINK && message.type != RTM_DELLINK) return;
    const std::string_view name = message.Text(sizeof(ifinfomsg), IFLA_IFNAME);
    paths |= name == interfaces_.vxlan || name == interfaces_.tunnel;
    disturbed |= name == interfaces_.bridge;
    containers |= message.Number(sizeof(ifinfomsg), IFLA_MASTER) == bridge;
  });
  if (containers || !complete) events_.containers_changed();
  if (paths || !complete) events_.paths_disturbed();
  if (disturbed) events_.disturbed();
}

void KernelWatch::ReadRules() {
  bool disturbed = false;
  const bool complete = ReadNetlink(rules_->fd(), [&disturbed](const NetlinkMessage& message) {
    disturbed |= AffectsContainers(message);
  });
  if (disturbed || !complete) events_.disturbed();
}

// iptables-legacy sends no events.
void KernelWatch::PollLegacyRules() {
  legacy_poll_.SetIn(std::chrono::milliseconds(500));
  const std::string summary = SummarizeLegacyRules();
  if (std::exchange(legacy_summary_, summary) != summary) events_.disturbed();
}

NetlinkTables::NetlinkTables() : socket_(SubscribeToRules()) {
  // The events of all programs wait here between two calls, which are up to 30 s apart.
  constexpr int kBytes = 8 << 20;
  if (socket_.ok())
    ::setsockopt(socket_->get(), SOL_SOCKET, SO_RCVBUFFORCE, &kBytes, sizeof kBytes);
}

absl::Status NetlinkTables::AddClientSourceRule() { return net::AddClientSourceRule(); }

absl::StatusOr<OwnedFd> NetlinkTables::CreateFlushGuard(const Subnet& subnet) {
  return net::CreateFlushGuard(subnet);
}

absl::Status NetlinkTables::RestoreForwarding() {
  constexpr char kSetting[] = "/proc/sys/net/ipv4/ip_forward";
  const bool forwards = std::ifstream(kSetting).get() == '1';
  has_forwarded_ |= forwards;
  if (forwards || !has_forwarded_ || (std::ofstream(kSetting) << "1" << std::flush))
    return absl::OkStatus();
  return absl::FailedPreconditionError(
      "forwarding has been switched off; run `sysctl -w net.ipv4.ip_forward=1`");
}

std::optional<int> NetlinkTables::TakeTransactionCount() {
  if (!socket_.ok()) return std::nullopt;
  int count = 0;
  bool counted = false;
  const bool complete = ReadNetlink(socket_->get(), [&](const NetlinkMessage& message) {
    if (NFNL_MSG_TYPE(message.type) == NFT_MSG_NEWGEN) {  // This message ends each transaction.
      counted = false;
    } else if (TableOf(message) == "keelson" && !std::exchange(counted, true)) {
      ++count;
    }
  });
  return complete ? std::optional(count) : std::nullopt;
}

}  // namespace keelson::net
