#include "cluster/net/dns/dns_probe.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>

#include <array>
#include <string>

#include "base/check.h"
#include "base/owned_fd.h"
#include "base/try.h"
#include "cluster/net/links/probe_target.h"

namespace keelson::net {
namespace {

// The server rejects a header without a question at once, and asks no other server.
absl::StatusOr<OwnedFd> SendEmptyQuery(const SocketAddress& server) {
  constexpr std::array<char, 12> kEmptyQuery{};
  OwnedFd sender(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!sender.ok()) return absl::ErrnoToStatus(errno, "cannot open a socket");
  // A query that a firewall refuses to send counts as unanswered.
  ::sendto(sender.get(), kEmptyQuery.data(), kEmptyQuery.size(), 0, &server.any, server.size);
  return sender;
}

absl::StatusOr<OwnedFd> SendFromProbeTarget(const SocketAddress& server) {
  const std::string path = std::string("/var/run/netns/") + kProbeName;
  const OwnedFd own(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
  const OwnedFd target(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!own.ok() || !target.ok() || ::setns(target.get(), CLONE_NEWNET) != 0)
    return absl::ErrnoToStatus(errno, "cannot enter " + path);
  absl::StatusOr<OwnedFd> sender = SendEmptyQuery(server);
  const bool returned = ::setns(own.get(), CLONE_NEWNET) == 0;
  KEELSON_CHECK(returned, "a thread returns to the host's network namespace");
  return sender;
}

bool GetsDnsResponse(const OwnedFd& sender) {
  constexpr int kWaitMillis = 500;
  pollfd wait_for{.fd = sender.get(), .events = POLLIN, .revents = 0};
  return ::poll(&wait_for, 1, kWaitMillis) > 0 && (wait_for.revents & POLLIN) != 0;
}

}  // namespace

absl::StatusOr<NameServerResponses> ProbeNameServer(const SocketAddress& server) {
  // The server responds in order, so the host's response proves that the other one is due.
  KEELSON_TRY_VALUE(inside, SendFromProbeTarget(server));
  KEELSON_TRY_VALUE(outside, SendEmptyQuery(server));
  const bool to_host = GetsDnsResponse(outside);
  return NameServerResponses{.to_probe_target = GetsDnsResponse(inside), .to_host = to_host};
}

}  // namespace keelson::net
