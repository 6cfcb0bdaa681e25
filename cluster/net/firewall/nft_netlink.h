// Transactions of nftables without the program nft, for the few things that nft cannot write.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace keelson::net {

// These return the bytes of an attribute.
std::string NumberAttribute(uint16_t type, uint32_t number);
std::string NameAttribute(uint16_t type, const std::string& name);
std::string NestedAttribute(uint16_t type, std::string_view attributes);
// `bytes` are as the register or the packet has them.
std::string ValueAttribute(uint16_t type, std::string_view bytes);

std::string RuleExpression(const std::string& name, std::string_view attributes);
// Loads bytes of the IP header into `destination` and the registers after it.
std::string LoadFromIpHeader(uint32_t destination, uint32_t offset, uint32_t length);

struct NftRequest {
  uint16_t type = 0;  // NFT_MSG_*
  uint16_t flags = 0;
  std::string attributes = {};
};

// Runs the requests for one family as a transaction. Returns 0, or the first error number.
int RunNftTransaction(int socket, uint8_t family, const std::vector<NftRequest>& requests);

}  // namespace keelson::net
