#include "cluster/net/firewall/client_source_rule.h"

#include <netinet/in.h>
// The kernel's headers must follow those of the C library.
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netlink.h>

#include <string>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/net/firewall/nft_netlink.h"
#include "cluster/net/links/netlink.h"
#include "cluster/net/ports/client_address.h"

namespace keelson::net {
namespace {

// nft reads a rule's user data as a type, a length and a value. Type 0 is the comment.
std::string CommentAttribute(const std::string& text) {
  return MakeAttribute(NFTA_RULE_USERDATA,
                       std::string{'\0', static_cast<char>(text.size() + 1)} + text + '\0');
}

std::string ClientSourceRule() {
  constexpr uint32_t kOptionOffset = 20;
  const uint32_t listed = htonl(kSubstituteBlock.gateway().bits);
  const std::string preset = RuleExpression(
      "immediate", NumberAttribute(NFTA_IMMEDIATE_DREG, NFT_REG32_01) +
                       ValueAttribute(NFTA_IMMEDIATE_DATA,
                                      {reinterpret_cast<const char*>(&listed), sizeof listed}));
  // The second half of the option is the address, and replaces the preset.
  const std::string load = LoadFromIpHeader(NFT_REG32_00, kOptionOffset, kClientOptionBytes);
  const std::string translate =
      RuleExpression("nat", NumberAttribute(NFTA_NAT_TYPE, NFT_NAT_SNAT) +
                                NumberAttribute(NFTA_NAT_FAMILY, NFPROTO_IPV4) +
                                NumberAttribute(NFTA_NAT_REG_ADDR_MIN, NFT_REG32_01));
  return NameAttribute(NFTA_RULE_TABLE, "keelson") +
         NameAttribute(NFTA_RULE_CHAIN, "client_source") +
         NestedAttribute(NFTA_RULE_EXPRESSIONS, preset + load + translate) +
         CommentAttribute("the client's address replaces this one; see nft --debug=netlink");
}

}  // namespace

absl::Status AddClientSourceRule() {
  KEELSON_TRY_VALUE(socket, OpenNetlink(NETLINK_NETFILTER, 0));
  const int error = RunNftTransaction(socket.get(), NFPROTO_IPV4,
                                      {{NFT_MSG_NEWRULE, NLM_F_CREATE, ClientSourceRule()}});
  if (error == 0) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("cannot add a rule to the chain client_source of the nftables table keelson: ",
                   std::generic_category().message(error)));
}

}  // namespace keelson::net
