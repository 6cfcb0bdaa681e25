#include "cluster/net/firewall/conntrack.h"

#include <arpa/inet.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>

#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "cluster/net/links/netlink.h"

namespace keelson::net {
namespace {

constexpr uint16_t ConntrackRequest(int command) {
  return static_cast<uint16_t>(NFNL_SUBSYS_CTNETLINK << 8 | command);
}

std::string ConntrackHeader() {
  const nfgenmsg header{.nfgen_family = AF_INET, .version = NFNETLINK_V0, .res_id = 0};
  return {reinterpret_cast<const char*>(&header), sizeof header};
}

Flow FlowOf(const NetlinkMessage& entry) {
  const auto field = [&entry](uint16_t tuple, uint16_t part, uint16_t name) {
    const std::string_view parts = FindAttribute(entry.payload, sizeof(nfgenmsg), tuple);
    return NetlinkMessage{.payload = FindAttribute(FindAttribute(parts, 0, part), 0, name)};
  };
  const auto state = field(CTA_PROTOINFO, CTA_PROTOINFO_TCP, CTA_PROTOINFO_TCP_STATE).As<uint8_t>();
  return {
      .is_tcp = field(CTA_TUPLE_ORIG, CTA_TUPLE_PROTO, CTA_PROTO_NUM).As<uint8_t>() == IPPROTO_TCP,
      .requested = {ntohl(field(CTA_TUPLE_ORIG, CTA_TUPLE_IP, CTA_IP_V4_DST).As<uint32_t>())},
      .reached = {ntohl(field(CTA_TUPLE_REPLY, CTA_TUPLE_IP, CTA_IP_V4_SRC).As<uint32_t>())},
      .is_open = state >= TCP_CONNTRACK_SYN_SENT && state <= TCP_CONNTRACK_ESTABLISHED};
}

// Names the entry by its replies, which come from the container. Its original direction and its id
// are not enough: a new connection from the same port gets both, and leads to another container.
std::string DeletionOf(const NetlinkMessage& entry) {
  const auto copy = [&entry](uint16_t type, uint16_t flags) {
    const std::string_view content = FindAttribute(entry.payload, sizeof(nfgenmsg), type);
    return content.empty() ? std::string() : MakeAttribute(type | flags, content);
  };
  const std::string reply = copy(CTA_TUPLE_REPLY, NLA_F_NESTED);
  KEELSON_CHECK(!reply.empty(), "a deletion has a tuple; without one it empties the whole table");
  return ConntrackHeader() + reply + copy(CTA_ZONE, 0) + copy(CTA_ID, 0);
}

bool ListFlows(int socket, const NetlinkReader& read) {
  return AskNetlink(socket, ConntrackRequest(IPCTNL_MSG_CT_GET), NLM_F_DUMP, ConntrackHeader(),
                    read);
}

}  // namespace

absl::Status Conntrack::DeleteIf(const std::function<bool(const Flow&)>& is_stale) {
  const auto socket = OpenNetlink(NETLINK_NETFILTER, 0);
  if (!socket.ok()) return socket.status();
  std::vector<std::string> stale;
  const auto collect = [&](const NetlinkMessage& entry) {
    if (is_stale(FlowOf(entry))) stale.push_back(DeletionOf(entry));
  };
  if (!ListFlows(socket->get(), collect)) {
    return absl::InternalError(
        "cannot list the kernel's connections; load the kernel module nf_conntrack_netlink");
  }
  // A deletion fails only if the entry has expired or was replaced in the meantime.
  for (const std::string& deletion : stale) {
    AskNetlink(socket->get(), ConntrackRequest(IPCTNL_MSG_CT_DELETE), NLM_F_ACK, deletion,
               [](const NetlinkMessage&) {});
  }
  return absl::OkStatus();
}

bool Conntrack::HasOpenConnection(Ipv4 container) {
  const auto socket = OpenNetlink(NETLINK_NETFILTER, 0);
  bool found = false;
  const auto search = [&](const NetlinkMessage& entry) {
    const Flow flow = FlowOf(entry);
    found |= flow.is_open && flow.reached == container;
  };
  return socket.ok() && ListFlows(socket->get(), search) && found;
}

}  // namespace keelson::net
