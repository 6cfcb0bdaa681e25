#include "cluster/net/firewall/flush_guard.h"

#include <netinet/in.h>
// The kernel's headers must follow those of the C library.
#include <linux/if_ether.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter_bridge.h>
#include <linux/netlink.h>

#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/net/firewall/firewall.h"
#include "cluster/net/firewall/nft_netlink.h"
#include "cluster/net/links/netlink.h"

namespace keelson::net {
namespace {

// Users save `nft list ruleset` and load it again, and the kernel refuses the whole file if it
// names a table that has an owner. nft does not quote the space, so the file names another table,
// which ends with the nft that has loaded it.
constexpr char kTable[] = "guard_keelson ";

template <typename Number>
std::string BytesOf(Number number) {
  return {reinterpret_cast<const char*>(&number), sizeof number};
}

std::string LoadMeta(uint32_t key) {
  return RuleExpression(
      "meta", NumberAttribute(NFTA_META_DREG, NFT_REG_1) + NumberAttribute(NFTA_META_KEY, key));
}

std::string Mask(uint32_t mask) {
  return RuleExpression("bitwise", NumberAttribute(NFTA_BITWISE_SREG, NFT_REG_1) +
                                       NumberAttribute(NFTA_BITWISE_DREG, NFT_REG_1) +
                                       NumberAttribute(NFTA_BITWISE_LEN, sizeof mask) +
                                       ValueAttribute(NFTA_BITWISE_MASK, BytesOf(mask)) +
                                       ValueAttribute(NFTA_BITWISE_XOR, BytesOf(uint32_t{0})));
}

std::string Equals(const std::string& bytes) {
  return RuleExpression("cmp", NumberAttribute(NFTA_CMP_SREG, NFT_REG_1) +
                                   NumberAttribute(NFTA_CMP_OP, NFT_CMP_EQ) +
                                   ValueAttribute(NFTA_CMP_DATA, bytes));
}

// meta mark & CHECKED == 0 ip saddr|daddr SUBNET drop
std::string DropUnchecked(uint32_t address_offset, const Subnet& subnet) {
  const std::string verdict =
      NestedAttribute(NFTA_DATA_VERDICT, NumberAttribute(NFTA_VERDICT_CODE, NF_DROP));
  return absl::StrCat(
      LoadMeta(NFT_META_MARK), Mask(kCheckedMark), Equals(BytesOf(uint32_t{0})),
      LoadMeta(NFT_META_PROTOCOL), Equals(BytesOf(htons(ETH_P_IP))),
      LoadFromIpHeader(NFT_REG_1, address_offset, sizeof(in_addr)), Mask(htonl(subnet.mask().bits)),
      Equals(BytesOf(htonl(subnet.base.bits))),
      RuleExpression("immediate", NumberAttribute(NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT) +
                                      NestedAttribute(NFTA_IMMEDIATE_DATA, verdict)));
}

void AddChain(const std::string& name, uint32_t hook, const Subnet& subnet,
              std::vector<NftRequest>& requests) {
  constexpr uint32_t kAfterFirewall = 1;
  constexpr uint32_t kSourceOffset = 12;
  constexpr uint32_t kDestinationOffset = 16;
  requests.push_back(
      {NFT_MSG_NEWCHAIN, NLM_F_CREATE,
       NameAttribute(NFTA_CHAIN_TABLE, kTable) + NameAttribute(NFTA_CHAIN_NAME, name) +
           NameAttribute(NFTA_CHAIN_TYPE, "filter") +
           NestedAttribute(NFTA_CHAIN_HOOK,
                           NumberAttribute(NFTA_HOOK_HOOKNUM, hook) +
                               NumberAttribute(NFTA_HOOK_PRIORITY, kAfterFirewall))});
  for (const uint32_t offset : {kSourceOffset, kDestinationOffset}) {
    requests.push_back({NFT_MSG_NEWRULE, NLM_F_CREATE | NLM_F_APPEND,
                        NameAttribute(NFTA_RULE_TABLE, kTable) +
                            NameAttribute(NFTA_RULE_CHAIN, name) +
                            NestedAttribute(NFTA_RULE_EXPRESSIONS, DropUnchecked(offset, subnet))});
  }
}

}  // namespace

absl::StatusOr<OwnedFd> CreateFlushGuard(const Subnet& subnet) {
  KEELSON_TRY_VALUE(owner, OpenNetlink(NETLINK_NETFILTER, 0));
  std::vector<NftRequest> requests = {{NFT_MSG_NEWTABLE, NLM_F_CREATE | NLM_F_EXCL,
                                       NameAttribute(NFTA_TABLE_NAME, kTable) +
                                           NumberAttribute(NFTA_TABLE_FLAGS, NFT_TABLE_F_OWNER)}};
  AddChain("forward", NF_BR_FORWARD, subnet, requests);
  AddChain("output", NF_BR_LOCAL_OUT, subnet, requests);
  const int error = RunNftTransaction(owner.get(), NFPROTO_BRIDGE, requests);
  if (error == 0) return owner;
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot create the nftables table guard_keelson, which needs Linux 5.12: ",
      std::generic_category().message(error),
      "; without it, projects are not isolated for a moment after `nft flush ruleset`"));
}

}  // namespace keelson::net
