// Announces addresses on the local network, and hears the announcements of others (RFC 5227, 2.3).
#pragma once

#include <array>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "base/owned_fd.h"
#include "cluster/net/ipv4.h"

namespace keelson::ingress {

// One thread at a time. No function blocks.
class ArpSocket {
 public:
  // Another machine uses an address, as its reply or its announcement shows.
  struct Claim {
    std::string address;
    std::string device;
    bool is_announcement = false;
    friend auto operator<=>(const Claim&, const Claim&) = default;
  };

  static absl::StatusOr<ArpSocket> Open();

  absl::Status Announce(net::Ipv4 address, const std::string& device) const;
  // Asks who has the address, without changing any neighbour's cache (RFC 5227, 2.1.1).
  absl::Status Probe(net::Ipv4 address, const std::string& device) const;
  // The announcements and the replies of other machines since the last call.
  std::set<Claim> TakeClaims() const;
  // Input for `nft` that keeps the kernel from using an address in ARP for four seconds after
  // another machine has announced it. `devices` has the device of each address.
  std::string YieldingRules(const std::map<std::string, std::string>& devices) const;

 private:
  using Mac = std::array<unsigned char, 6>;
  explicit ArpSocket(OwnedFd socket) : socket_(std::move(socket)) {}
  std::optional<Mac> MacOf(const std::string& device) const;
  absl::Status Request(net::Ipv4 sender, net::Ipv4 target, const std::string& device) const;

  OwnedFd socket_;
};

}  // namespace keelson::ingress
