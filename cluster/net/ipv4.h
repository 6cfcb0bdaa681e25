// IPv4 addresses and subnets as values.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace keelson::net {

struct Ipv4 {
  uint32_t bits = 0;  // in the host's byte order

  // Nothing for any other text than an address such as "10.210.1.9".
  static std::optional<Ipv4> Parse(std::string_view text);
  std::string Text() const;

  friend auto operator<=>(const Ipv4&, const Ipv4&) = default;
};

struct Subnet {
  Ipv4 base;
  int prefix = 32;

  // The one of that size that has `address`.
  static Subnet Around(Ipv4 address, int prefix);
  // Nothing for any other text than "10.210.1.0/24", nor for one with host bits.
  static std::optional<Subnet> Parse(std::string_view text);
  std::string Text() const;

  bool Contains(Ipv4 address) const;
  bool Contains(const Subnet& other) const;
  bool Overlaps(const Subnet& other) const { return Contains(other) || other.Contains(*this); }
  // The bridge's address, which the engine gives to the first one of a network.
  Ipv4 gateway() const { return {base.bits + 1}; }
  Ipv4 mask() const { return Around({~uint32_t{0}}, prefix).base; }

  friend auto operator<=>(const Subnet&, const Subnet&) = default;
};

}  // namespace keelson::net
