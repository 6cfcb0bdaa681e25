// Recognises the text of an IP address.
#pragma once

#include <arpa/inet.h>

#include <optional>
#include <string>

namespace keelson {

// Returns 32 for IPv4, 128 for IPv6, and nothing for any other text.
inline std::optional<uint32_t> BitsOfIpAddress(const std::string& text) {
  in6_addr address{};
  if (inet_pton(AF_INET, text.c_str(), &address) == 1) return 32;
  if (inet_pton(AF_INET6, text.c_str(), &address) == 1) return 128;
  return std::nullopt;
}

}  // namespace keelson
