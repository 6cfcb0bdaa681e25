#include "cluster/net/firewall/client_source_rule.h"

#include <netinet/in.h>
#include <sys/socket.h>
// The kernel's headers must follow those of the C library.
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>

#include <cerrno>
#include <optional>
#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/net/links/netlink.h"

namespace keelson::net {
namespace {

// The option follows a header of 20 bytes, and has the address in its second half.
constexpr uint32_t kClientAddressOffset = 24;

std::string NumberAttribute(uint16_t type, uint32_t number) {
  const uint32_t big_endian = htonl(number);
  return MakeAttribute(type, {reinterpret_cast<const char*>(&big_endian), sizeof big_endian});
}

std::string NameAttribute(uint16_t type, const std::string& name) {
  return MakeAttribute(type, name + '\0');
}

std::string RuleExpression(const std::string& name, const std::string& attributes) {
  return MakeAttribute(NFTA_LIST_ELEM | NLA_F_NESTED,
                       NameAttribute(NFTA_EXPR_NAME, name) +
                           MakeAttribute(NFTA_EXPR_DATA | NLA_F_NESTED, attributes));
}

std::string NetfilterMessage(uint16_t type, uint16_t flags, const std::string& attributes) {
  const nfgenmsg head{NFPROTO_IPV4, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES)};
  return MakeNetlinkRequest(
      type, flags, std::string(reinterpret_cast<const char*>(&head), sizeof head) + attributes);
}

std::string ClientSourceRule() {
  const std::string load =
      RuleExpression("payload", NumberAttribute(NFTA_PAYLOAD_DREG, NFT_REG_1) +
                                    NumberAttribute(NFTA_PAYLOAD_BASE, NFT_PAYLOAD_NETWORK_HEADER) +
                                    NumberAttribute(NFTA_PAYLOAD_OFFSET, kClientAddressOffset) +
                                    NumberAttribute(NFTA_PAYLOAD_LEN, sizeof(in_addr)));
  const std::string translate =
      RuleExpression("nat", NumberAttribute(NFTA_NAT_TYPE, NFT_NAT_SNAT) +
                                NumberAttribute(NFTA_NAT_FAMILY, NFPROTO_IPV4) +
                                NumberAttribute(NFTA_NAT_REG_ADDR_MIN, NFT_REG_1));
  return NameAttribute(NFTA_RULE_TABLE, "keelson") +
         NameAttribute(NFTA_RULE_CHAIN, "client_source") +
         MakeAttribute(NFTA_RULE_EXPRESSIONS | NLA_F_NESTED, load + translate);
}

}  // namespace

absl::Status AddClientSourceRule() {
  KEELSON_TRY_VALUE(socket, OpenNetlink(NETLINK_NETFILTER, 0));
  const std::string batch = NetfilterMessage(NFNL_MSG_BATCH_BEGIN, 0, "") +
                            NetfilterMessage(NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWRULE,
                                             NLM_F_CREATE | NLM_F_ACK, ClientSourceRule()) +
                            NetfilterMessage(NFNL_MSG_BATCH_END, 0, "");
  // The kernel has run the transaction when `send` returns. A failed commit is a response of its
  // own, beside the rule's acknowledgement.
  std::optional<int> error;
  if (::send(socket.get(), batch.data(), batch.size(), 0) < 0) error = errno;
  ReadNetlink(socket.get(), [&error](const NetlinkMessage& message) {
    if (message.type == NLMSG_ERROR && error.value_or(0) == 0) error = -message.As<int32_t>();
  });
  if (error == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot add a rule to the chain client_source of the nftables table keelson: ",
                   std::generic_category().message(error.value_or(ENOMSG))));
}

}  // namespace keelson::net
