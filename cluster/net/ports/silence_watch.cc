#include "cluster/net/ports/silence_watch.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>

#include "base/os.h"

namespace keelson::net {
namespace {

constexpr absl::Duration kRoundInterval = absl::Milliseconds(900);
constexpr absl::Duration kSilentAfter = absl::Seconds(7);
constexpr int kMinRounds = 4;  // An agent that has stalled must first try again.
constexpr size_t kMaxAttempts = 6;
constexpr int64_t kClosedPort = 1;

// Any other error is a response, or a fault of this host, which proves nothing.
bool MeansNoResponse(int error) {
  return error == EINPROGRESS || error == ETIMEDOUT || error == EHOSTUNREACH ||
         error == ENETUNREACH || error == EHOSTDOWN;
}

// Returns false if the address has responded at once.
bool Knock(const std::string& host, int64_t port, std::deque<OwnedFd>* attempts) {
  OwnedFd link = os::Socket(AF_INET, SOCK_STREAM);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  if (inet_pton(AF_INET, host.c_str(), &address.sin_addr) != 1 ||
      fcntl(link.get(), F_SETFL, O_NONBLOCK) != 0 ||
      connect(link.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0)
    return false;
  if (errno != EINPROGRESS) return MeansNoResponse(errno);
  attempts->push_back(std::move(link));
  if (attempts->size() > kMaxAttempts) attempts->pop_front();
  return true;
}

// Drops the attempts that have ended.
bool HasResponded(std::deque<OwnedFd>* attempts) {
  bool responded = false;
  std::erase_if(*attempts, [&responded](const OwnedFd& link) {
    pollfd state{.fd = link.get(), .events = POLLOUT, .revents = 0};
    if (poll(&state, 1, 0) != 1) return false;
    int error = 0;
    socklen_t size = sizeof error;
    getsockopt(link.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    responded |= !MeansNoResponse(error);
    return true;
  });
  return responded;
}

}  // namespace

std::set<std::string> SilenceWatch::Poll(const std::map<std::string, Target>& targets,
                                         absl::Time now) {
  for (auto one = suspects_.begin(); one != suspects_.end();) {
    const bool is_cleared = !targets.contains(one->first) || HasResponded(&one->second.attempts);
    one = is_cleared ? suspects_.erase(one) : std::next(one);
  }
  const bool is_due = now - last_round_ >= kRoundInterval;
  if (is_due) last_round_ = now;
  std::set<std::string> silent;
  for (const auto& [address, target] : targets) {
    if (!suspects_.contains(address) && !(is_due && target.is_busy)) continue;
    Suspect& suspect = suspects_[address];
    if (suspect.rounds == 0) suspect.since = now;
    if (is_due && (!Knock(address, kClosedPort, &suspect.attempts) ||
                   (suspect.rounds++ > 0 && !Knock(address, target.port, &suspect.attempts)))) {
      suspects_.erase(address);
    } else if (suspect.rounds > kMinRounds && now - suspect.since >= kSilentAfter) {
      silent.insert(address);
    }
  }
  return silent;
}

}  // namespace keelson::net
