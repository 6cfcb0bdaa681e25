// A host's /24 of the overlay network, and the addresses of its containers in it.
#pragma once

#include <cstdint>
#include <set>
#include <string>

#include "absl/status/statusor.h"

namespace keelson::agent {

// The engine's name for the overlay network.
inline constexpr char kOverlayNetwork[] = "keelson";

// The number of /24 subnets in the range. Subnet 0 holds the addresses of services.
int64_t SubnetsIn(const std::string& range);

class HostSubnet {
 public:
  // Subnet 3 of the range 10.210.0.0/16 is 10.210.3.0/24.
  HostSubnet(const std::string& range, int64_t number);

  std::string Address(int last_byte) const;
  std::string Cidr() const { return Address(0) + "/24"; }
  // The host's own address, at which its DNS server listens.
  std::string Gateway() const { return Address(1); }
  // The address that other hosts ping. No container gets it.
  std::string ProbeAddress() const { return Address(254); }

 private:
  std::string prefix_;  // "10.210.3."
};

// Hands out addresses in turn, so that a released address stays unused for as long as possible.
class AddressPool {
 public:
  // Returns an address that is neither in `used` nor reserved, and reserves it until Release.
  // FailedPrecondition if there is none.
  absl::StatusOr<std::string> Reserve(const HostSubnet& subnet, const std::set<std::string>& used);
  void Release(const std::string& address);
  // Containers that Keelson did not start have these addresses.
  void SetForeign(std::set<std::string> addresses) { foreign_ = std::move(addresses); }

 private:
  std::set<std::string> reserved_;  // for containers that are being created
  std::set<std::string> foreign_;
  int last_ = 1;
};

}  // namespace keelson::agent
