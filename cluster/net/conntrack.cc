#include "cluster/net/conntrack.h"

#include <arpa/inet.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/owned_fd.h"

namespace keelson::net {
namespace {

struct ConntrackHeader {
  nlmsghdr message;
  nfgenmsg family;
};

// Returns zeros if `bytes` is too short.
template <typename T>
T Unpacked(std::string_view bytes) {
  T value{};
  if (bytes.size() >= sizeof value) std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

// Netlink pads messages and attributes to four bytes.
void SkipPadded(std::string_view& bytes, size_t size) {
  bytes.remove_prefix(std::min(bytes.size(), (size + 3) & ~size_t{3}));
}

// Returns the attribute with its header, or an empty view.
std::string_view WholeAttribute(std::string_view attributes, int type) {
  while (true) {
    const auto header = Unpacked<nlattr>(attributes);
    if (header.nla_len < sizeof header || header.nla_len > attributes.size()) return {};
    if ((header.nla_type & NLA_TYPE_MASK) == type) return attributes.substr(0, header.nla_len);
    SkipPadded(attributes, header.nla_len);
  }
}

std::string_view Attribute(std::string_view attributes, std::initializer_list<int> path) {
  for (const int type : path) {
    attributes = WholeAttribute(attributes, type);
    SkipPadded(attributes, sizeof(nlattr));
  }
  return attributes;
}

Flow FlowOf(std::string_view entry) {
  const auto address = [entry](int tuple, int end) {
    return Ipv4{ntohl(Unpacked<uint32_t>(Attribute(entry, {tuple, CTA_TUPLE_IP, end})))};
  };
  const auto protocol =
      Unpacked<uint8_t>(Attribute(entry, {CTA_TUPLE_ORIG, CTA_TUPLE_PROTO, CTA_PROTO_NUM}));
  return {.is_tcp = protocol == IPPROTO_TCP,
          .requested = address(CTA_TUPLE_ORIG, CTA_IP_V4_DST),
          .reached = address(CTA_TUPLE_REPLY, CTA_IP_V4_SRC)};
}

// The attributes that identify an entry. The id spares a newer entry with the same addresses.
std::string IdentityOf(std::string_view entry) {
  std::string identity;
  for (const int type : {CTA_TUPLE_ORIG, CTA_ZONE, CTA_ID}) {
    identity += WholeAttribute(entry, type);
    identity.resize((identity.size() + 3) & ~size_t{3});
  }
  return identity;
}

// Sends one request, and calls `on_entry` with each entry of the response. Returns an errno, or 0.
int Exchange(int socket, int command, int flags, std::string_view attributes,
             const std::function<void(std::string_view entry)>& on_entry) {
  ConntrackHeader header{};
  header.message.nlmsg_len = static_cast<uint32_t>(sizeof header + attributes.size());
  header.message.nlmsg_type = static_cast<uint16_t>(NFNL_SUBSYS_CTNETLINK << 8 | command);
  header.message.nlmsg_flags = static_cast<uint16_t>(NLM_F_REQUEST | flags);
  header.family.nfgen_family = AF_INET;
  std::string request(reinterpret_cast<const char*>(&header), sizeof header);
  request += attributes;
  if (::send(socket, request.data(), request.size(), 0) < 0) return errno;
  char buffer[32768];
  while (true) {
    const ssize_t size = ::recv(socket, buffer, sizeof buffer, 0);
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return errno;
    for (std::string_view rest(buffer, static_cast<size_t>(size)); !rest.empty();) {
      const auto message = Unpacked<nlmsghdr>(rest);
      if (message.nlmsg_len < sizeof header || message.nlmsg_len > rest.size()) return EBADMSG;
      if (message.nlmsg_type == NLMSG_DONE || message.nlmsg_type == NLMSG_ERROR)
        return -Unpacked<int>(rest.substr(sizeof message));
      on_entry(rest.substr(sizeof header, message.nlmsg_len - sizeof header));
      SkipPadded(rest, message.nlmsg_len);
    }
  }
}

absl::Status ConntrackError(const char* action, int error) {
  return absl::InternalError(absl::StrCat("cannot ", action, " the kernel's conntrack entries: ",
                                          std::generic_category().message(error)));
}

}  // namespace

absl::Status Conntrack::DeleteIf(const std::function<bool(const Flow&)>& is_stale) {
  constexpr timeval kTimeout{.tv_sec = 10, .tv_usec = 0};
  const OwnedFd socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER));
  if (!socket.ok()) return ConntrackError("read", errno);
  ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &kTimeout, sizeof kTimeout);
  std::vector<std::string> stale;
  const auto collect = [&](std::string_view entry) {
    // A deletion without a tuple would flush the whole table.
    if (!WholeAttribute(entry, CTA_TUPLE_ORIG).empty() && is_stale(FlowOf(entry)))
      stale.push_back(IdentityOf(entry));
  };
  if (const int error = Exchange(socket.get(), IPCTNL_MSG_CT_GET, NLM_F_DUMP, {}, collect))
    return ConntrackError("read", error);
  for (const std::string& identity : stale) {
    const int error =
        Exchange(socket.get(), IPCTNL_MSG_CT_DELETE, NLM_F_ACK, identity, [](std::string_view) {});
    if (error != 0 && error != ENOENT) return ConntrackError("delete", error);
  }
  return absl::OkStatus();
}

}  // namespace keelson::net
