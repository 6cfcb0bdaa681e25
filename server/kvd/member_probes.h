// Asks listed members for their cluster, with at most one open inquiry each. Loop thread only.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "server/kvd/auto_join_rules.h"
#include "server/peer/member_inquiry.h"
#include "server/peer/peer_options.h"

namespace keelson::server {

class MemberProbes {
 public:
  MemberProbes(AsioLoop& loop, const PeerTransportOptions& transport)
      : loop_(loop), tls_(transport.tls), timeout_(transport.handshake_timeout) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): inquiries_ owns them, so shared_from_this works.
  ~MemberProbes() {
    for (const auto& [name, inquiry] : inquiries_) inquiry->Cancel();
  }
  MemberProbes(const MemberProbes&) = delete;
  MemberProbes& operator=(const MemberProbes&) = delete;

  // Does nothing while the previous inquiry to `member` is open.
  void Ask(const ListedMember& member, MemberInquiry::Done done) {
    auto url = ParsePeerUrl(member.peer_urls.front());
    if (!url.ok()) return done(url.status());
    auto& inquiry = inquiries_[member.name];
    if (inquiry != nullptr && inquiry->running()) return;
    inquiry = std::make_shared<MemberInquiry>(loop_, *std::move(url), tls_);
    inquiry->Start(timeout_, std::move(done));
  }

 private:
  AsioLoop& loop_;
  const std::shared_ptr<const PeerTls> tls_;
  const Duration timeout_;
  std::map<std::string, std::shared_ptr<MemberInquiry>> inquiries_;
};

}  // namespace keelson::server
