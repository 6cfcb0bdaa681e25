#include "cluster/net/links/netlink.h"

#include <linux/netlink.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <system_error>

#include "absl/strings/str_cat.h"

namespace keelson::net {
namespace {

constexpr size_t NetlinkAligned(size_t size) { return (size + 3) & ~size_t{3}; }

}  // namespace

std::string_view FindAttribute(std::string_view payload, size_t header_size, uint16_t wanted) {
  for (size_t at = NetlinkAligned(header_size); at + sizeof(nlattr) <= payload.size();) {
    nlattr attribute{};
    std::memcpy(&attribute, payload.data() + at, sizeof attribute);
    if (attribute.nla_len < sizeof attribute) break;
    if ((attribute.nla_type & NLA_TYPE_MASK) == wanted) {
      return payload.substr(at + sizeof attribute, attribute.nla_len - sizeof attribute);
    }
    at += NetlinkAligned(attribute.nla_len);
  }
  return {};
}

std::string MakeAttribute(uint16_t type, std::string_view content) {
  const nlattr header{static_cast<uint16_t>(sizeof(nlattr) + content.size()), type};
  std::string bytes(reinterpret_cast<const char*>(&header), sizeof header);
  bytes += content;
  bytes.resize(NetlinkAligned(bytes.size()));
  return bytes;
}

std::string MakeNetlinkRequest(uint16_t type, uint16_t flags, std::string_view payload) {
  nlmsghdr header{};
  header.nlmsg_len = static_cast<uint32_t>(sizeof header + payload.size());
  header.nlmsg_type = type;
  header.nlmsg_flags = static_cast<uint16_t>(NLM_F_REQUEST | flags);
  return std::string(reinterpret_cast<const char*>(&header), sizeof header).append(payload);
}

std::string_view NetlinkMessage::Text(size_t header_size, uint16_t attribute) const {
  const std::string_view bytes = FindAttribute(payload, header_size, attribute);
  return bytes.substr(0, bytes.find('\0'));
}

std::optional<int32_t> NetlinkMessage::Number(size_t header_size, uint16_t attribute) const {
  const std::string_view bytes = FindAttribute(payload, header_size, attribute);
  int32_t number = 0;
  if (bytes.size() != sizeof number) return std::nullopt;
  std::memcpy(&number, bytes.data(), sizeof number);
  return number;
}

absl::StatusOr<OwnedFd> OpenNetlink(int protocol, uint32_t groups) {
  OwnedFd socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol));
  sockaddr_nl address{};
  address.nl_family = AF_NETLINK;
  address.nl_groups = groups;
  if (!socket.ok() ||
      ::bind(socket.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    return absl::UnavailableError(
        absl::StrCat("cannot open a netlink socket: ", std::generic_category().message(errno)));
  }
  return socket;
}

bool ReadNetlink(int socket, const NetlinkReader& read) {
  bool complete = true;
  char buffer[32768];
  while (true) {
    const ssize_t size = ::recv(socket, buffer, sizeof buffer, 0);
    if (size < 0 && errno == ENOBUFS) {
      complete = false;
      continue;
    }
    if (size <= 0) return complete;
    const std::string_view bytes(buffer, static_cast<size_t>(size));
    for (size_t at = 0; at + sizeof(nlmsghdr) <= bytes.size();) {
      nlmsghdr header{};
      std::memcpy(&header, bytes.data() + at, sizeof header);
      if (header.nlmsg_len < sizeof header) break;
      read({header.nlmsg_type, bytes.substr(at + sizeof header, header.nlmsg_len - sizeof header)});
      at += NetlinkAligned(header.nlmsg_len);
    }
  }
}

bool AskNetlink(int socket, uint16_t type, uint16_t flags, std::string_view payload,
                const NetlinkReader& read) {
  const std::string request = MakeNetlinkRequest(type, flags, payload);
  if (::send(socket, request.data(), request.size(), 0) < 0) return false;
  bool failed = false;
  const bool complete = ReadNetlink(socket, [&](const NetlinkMessage& message) {
    // A dump that has failed half-way ends with its error, too.
    if (message.type == NLMSG_ERROR || message.type == NLMSG_DONE) {
      failed |= message.As<int32_t>() < 0;
    } else {
      read(message);
    }
  });
  return complete && !failed;
}

}  // namespace keelson::net
