// Asking a member over its peer port who belongs to the cluster: what a member that wants to join
// has to know before it has an identity, and so before it can be a peer; and what a member that was
// away asks of a stranger.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "server/peer/peer_url.h"
#include "server/seams/peer_network.h"
#include "server/seams/seams.h"
#include "server/tls/tls_context.h"

namespace keelson::server {

class AsioLoop;
class Dialer;
class PeerStream;
struct PeerTls;

struct ClusterMembers {
  uint64_t cluster_id = 0;
  std::vector<KnownMember> members;
};

// One question to one member. Loop thread only; owned by a shared_ptr.
class MemberInquiry : public std::enable_shared_from_this<MemberInquiry> {
 public:
  using Done = std::function<void(absl::StatusOr<ClusterMembers>)>;

  // `loop` outlives it. `tls` is for an https URL; null: this member has no certificate.
  MemberInquiry(AsioLoop& loop, PeerUrl url, std::shared_ptr<const PeerTls> tls);
  ~MemberInquiry();

  // Calls `done` once, in a later turn; errors as of AskForMembers.
  void Start(Duration timeout, Done done);
  // `done` is not called any more.
  void Cancel();
  bool running() const { return done_ != nullptr; }

 private:
  void Say(std::unique_ptr<PeerStream> stream);
  void Hear();
  void Judge();
  void Fail(const std::error_code& error);
  void End(const absl::Status& status);
  void Finish(absl::StatusOr<ClusterMembers> result);

  AsioLoop& loop_;
  const PeerUrl url_;
  const std::shared_ptr<const PeerTls> tls_;
  Done done_;  // null: not started, or over
  Loop::TimerId timer_ = 0;
  std::shared_ptr<Dialer> dialer_;
  std::unique_ptr<PeerStream> stream_;
  std::vector<char> answer_;
  size_t heard_ = 0;
};

// The same, blocking; for the start of a process, before its loop runs. Any thread. It waits for
// the name server, and then for `timeout` each to connect and to receive the response.
// Unavailable, DeadlineExceeded: nobody answered there. DataLoss: what answered is no member.
// FailedPrecondition: it does not tell, and why.
absl::StatusOr<ClusterMembers> AskForMembers(const PeerUrl& url, Duration timeout,
                                             const std::shared_ptr<TlsContext>& tls = nullptr);

}  // namespace keelson::server
