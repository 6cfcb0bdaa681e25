// Announces addresses on the local network, and hears the announcements of others (RFC 5227, 2.3).
#pragma once

#include <array>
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
  static absl::StatusOr<ArpSocket> Open();

  absl::Status Announce(net::Ipv4 address, const std::string& device) const;
  // The addresses that other machines have announced since the last call, each with its device.
  std::set<std::pair<std::string, std::string>> TakeAnnouncements() const;

 private:
  using Mac = std::array<unsigned char, 6>;
  explicit ArpSocket(OwnedFd socket) : socket_(std::move(socket)) {}
  std::optional<Mac> MacOf(const std::string& device) const;

  OwnedFd socket_;
};

}  // namespace keelson::ingress
