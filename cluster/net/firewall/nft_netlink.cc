#include "cluster/net/firewall/nft_netlink.h"

#include <netinet/in.h>
#include <sys/socket.h>
// The kernel's headers must follow those of the C library.
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>

#include <cerrno>
#include <optional>

#include "cluster/net/links/netlink.h"

namespace keelson::net {
namespace {

std::string NetfilterMessage(uint8_t family, int type, int flags, const std::string& attributes) {
  const nfgenmsg head{family, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES)};
  return MakeNetlinkRequest(
      static_cast<uint16_t>(type), static_cast<uint16_t>(flags),
      std::string(reinterpret_cast<const char*>(&head), sizeof head) + attributes);
}

}  // namespace

std::string NumberAttribute(uint16_t type, uint32_t number) {
  const uint32_t big_endian = htonl(number);
  return MakeAttribute(type, {reinterpret_cast<const char*>(&big_endian), sizeof big_endian});
}

std::string NameAttribute(uint16_t type, const std::string& name) {
  return MakeAttribute(type, name + '\0');
}

std::string NestedAttribute(uint16_t type, std::string_view attributes) {
  return MakeAttribute(static_cast<uint16_t>(type | NLA_F_NESTED), attributes);
}

std::string ValueAttribute(uint16_t type, std::string_view bytes) {
  return NestedAttribute(type, MakeAttribute(NFTA_DATA_VALUE, bytes));
}

std::string RuleExpression(const std::string& name, std::string_view attributes) {
  return NestedAttribute(NFTA_LIST_ELEM, NameAttribute(NFTA_EXPR_NAME, name) +
                                             NestedAttribute(NFTA_EXPR_DATA, attributes));
}

std::string LoadFromIpHeader(uint32_t destination, uint32_t offset, uint32_t length) {
  return RuleExpression("payload",
                        NumberAttribute(NFTA_PAYLOAD_DREG, destination) +
                            NumberAttribute(NFTA_PAYLOAD_BASE, NFT_PAYLOAD_NETWORK_HEADER) +
                            NumberAttribute(NFTA_PAYLOAD_OFFSET, offset) +
                            NumberAttribute(NFTA_PAYLOAD_LEN, length));
}

int RunNftTransaction(int socket, uint8_t family, const std::vector<NftRequest>& requests) {
  std::string batch = NetfilterMessage(family, NFNL_MSG_BATCH_BEGIN, 0, "");
  for (const NftRequest& request : requests) {
    batch += NetfilterMessage(family, NFNL_SUBSYS_NFTABLES << 8 | request.type,
                              request.flags | NLM_F_ACK, request.attributes);
  }
  batch += NetfilterMessage(family, NFNL_MSG_BATCH_END, 0, "");
  // The kernel has run the transaction when `send` returns. A failed commit is a response of its
  // own, beside the acknowledgements of the requests.
  std::optional<int> error;
  if (::send(socket, batch.data(), batch.size(), 0) < 0) error = errno;
  ReadNetlink(socket, [&error](const NetlinkMessage& message) {
    if (message.type == NLMSG_ERROR && error.value_or(0) == 0) error = -message.As<int32_t>();
  });
  return error.value_or(ENOMSG);
}

}  // namespace keelson::net
