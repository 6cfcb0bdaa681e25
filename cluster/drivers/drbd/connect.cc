#include "cluster/drivers/drbd/connect.h"

#include <arpa/inet.h>
#include <linux/genetlink.h>
#include <netinet/in.h>

#include <optional>

#include "absl/strings/str_cat.h"
#include "cluster/net/links/netlink.h"

namespace keelson::drbd {
namespace {

// The numbers of version 1 of the generic netlink family "drbd". No installed header has them.
constexpr uint8_t kConnectCommand = 10;
constexpr int32_t kAccepted = 101;
constexpr uint32_t kProtocolC = 3;
constexpr size_t kMaxSecretLength = 63;
enum Section : uint16_t { kContext = 2 | NLA_F_NESTED, kNetOptions = 5 | NLA_F_NESTED };
enum ContextField : uint16_t { kResourceName = 2, kLocalAddress = 3, kPeerAddress = 4 };
enum NetOption : uint16_t {
  kSecret = 1,
  kSecretHash = 2,
  kVerifyHash = 4,
  kProtocol = 6,
  kConnectSeconds = 7,
  kRequestTenths = 8,
  kPingSeconds = 9,
  kPingTimeoutTenths = 10,
  kRequestTimeouts = 13,
  kMaxBuffers = 14,
  kDiscardOwnData = 25,
};

struct MessageHead {
  genlmsghdr generic = {.cmd = kConnectCommand, .version = 1, .reserved = 0};
  uint32_t minor_number = UINT32_MAX;  // None: the request is for a whole resource.
  int32_t result = 0;
};

template <typename T>
std::string BytesOf(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

std::string TextField(uint16_t type, const std::string& text) {
  return net::MakeAttribute(type, text + '\0');
}

std::string NumberField(uint16_t type, uint32_t number) {
  return net::MakeAttribute(type, BytesOf(number));
}

std::optional<std::string> AddressField(uint16_t type, const std::string& address, int64_t port) {
  sockaddr_in endpoint{};
  endpoint.sin_family = AF_INET;
  endpoint.sin_port = htons(static_cast<uint16_t>(port));
  if (::inet_pton(AF_INET, address.c_str(), &endpoint.sin_addr) != 1) return std::nullopt;
  return net::MakeAttribute(type, BytesOf(endpoint));
}

// DRBD drops a silent peer after 1 + 1 s, and a peer whose disk hangs after 5 x 2 s.
std::string NetOptions(const mirror::Peering& peering) {
  return absl::StrCat(TextField(kSecret, peering.secret), TextField(kSecretHash, "sha256"),
                      TextField(kVerifyHash, "sha1"), NumberField(kProtocol, kProtocolC),
                      NumberField(kConnectSeconds, 2), NumberField(kPingSeconds, 1),
                      NumberField(kPingTimeoutTenths, 10), NumberField(kRequestTenths, 20),
                      NumberField(kRequestTimeouts, 5), NumberField(kMaxBuffers, 8192),
                      net::MakeAttribute(kDiscardOwnData, BytesOf(peering.discard_own_data)));
}

std::optional<uint16_t> FindFamily(int socket) {
  const genlmsghdr head = {.cmd = CTRL_CMD_GETFAMILY, .version = 1, .reserved = 0};
  std::optional<uint16_t> family;
  net::AskNetlink(socket, GENL_ID_CTRL, 0, BytesOf(head) + TextField(CTRL_ATTR_FAMILY_NAME, "drbd"),
                  [&family](const net::NetlinkMessage& reply) {
                    const auto id =
                        net::FindAttribute(reply.payload, sizeof(genlmsghdr), CTRL_ATTR_FAMILY_ID);
                    family = net::NetlinkMessage{.payload = id}.As<uint16_t>();
                  });
  return family;
}

}  // namespace

absl::Status ConnectResource(const std::string& resource, const mirror::Peering& peering) {
  const auto error = [&](const std::string& cause) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot connect ", resource, " from ", peering.local_address, " to ",
                     peering.peer_address, ":", peering.port, ": ", cause));
  };
  const auto local = AddressField(kLocalAddress, peering.local_address, peering.port);
  const auto peer = AddressField(kPeerAddress, peering.peer_address, peering.port);
  if (!local || !peer) return error("both hosts need an IPv4 address");
  if (peering.secret.empty() || peering.secret.size() > kMaxSecretLength) {
    return error("the secret must have 1 to 63 characters");
  }
  const auto socket = net::OpenNetlink(NETLINK_GENERIC, 0);
  if (!socket.ok()) return socket.status();
  const auto family = FindFamily(socket->get());
  if (!family) return error("the module drbd is not loaded");
  const std::string request =
      BytesOf(MessageHead()) +
      net::MakeAttribute(kContext, TextField(kResourceName, resource) + *local + *peer) +
      net::MakeAttribute(kNetOptions, NetOptions(peering));
  int32_t result = 0;
  const auto read = [&result](const net::NetlinkMessage& reply) {
    result = reply.As<MessageHead>().result;
  };
  if (!net::AskNetlink(socket->get(), *family, 0, request, read)) {
    return error("the kernel refused the request");
  }
  // Results below kAccepted are those of the change of state, and positive if it succeeded.
  if (result > 0 && result <= kAccepted) return absl::OkStatus();
  return error(absl::StrCat("DRBD reports error ", result, "; see dmesg on this host"));
}

}  // namespace keelson::drbd
