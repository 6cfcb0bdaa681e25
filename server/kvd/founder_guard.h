// Stops the first member of a cluster if it has lost its data directory.
//
// A member whose --initial-cluster lists only itself cannot tell a lost disk from its first start.
// The members that have joined it keep dialing it, however. It does not know them, and asks them
// which data directory they know for its id. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "server/node/node.h"
#include "server/peer/member_inquiry.h"

namespace keelson::server {

class FounderGuard {
 public:
  using Stop = std::function<void(const absl::Status&)>;

  // `loop`, `node` and `logger` outlive it. `tls` is null without peer TLS.
  FounderGuard(AsioLoop& loop, Node& node, const Logger& logger, std::shared_ptr<const PeerTls> tls,
               Stop stop);
  ~FounderGuard();
  FounderGuard(const FounderGuard&) = delete;
  FounderGuard& operator=(const FounderGuard&) = delete;

  // A refused or unknown peer, which listens at `url`, has dialed this member by its id.
  void OnStranger(const PeerUrl& url);
  // Returns how much longer the client port must stay closed, so that such peers can dial first.
  Duration RemainingWait() const;
  bool WasAlwaysAlone() const;

 private:
  bool IsUnused() const;
  bool WasFoundedAt(const std::vector<std::string>& urls) const;
  void OnMembers(const PeerUrl& url, const ClusterMembers& cluster);

  AsioLoop& loop_;
  Node& node_;
  const Logger& logger_;
  const std::shared_ptr<const PeerTls> tls_;
  const Stop stop_;
  const uint64_t started_micros_;
  bool has_warned_ = false;
  std::shared_ptr<MemberInquiry> inquiry_;  // null unless one is under way
};

}  // namespace keelson::server
