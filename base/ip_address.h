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

// Returns the 4 or 16 bytes of an address, and nothing for any other text.
inline std::optional<std::string> BytesOfIpAddress(const std::string& text) {
  const std::optional<uint32_t> bits = BitsOfIpAddress(text);
  if (!bits || text.find('\0') != std::string::npos) return std::nullopt;
  std::string bytes(*bits / 8, '\0');
  inet_pton(*bits == 32 ? AF_INET : AF_INET6, text.c_str(), bytes.data());
  return bytes;
}

}  // namespace keelson
