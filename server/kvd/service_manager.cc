#include "server/kvd/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>
#include <cstdlib>
#include <string_view>

#include "base/owned_fd.h"

namespace keelson::server {
namespace {

// Sends one datagram, as sd_notify(3) specifies. Errors are ignored, because the member must serve
// even if the service manager does not listen.
void NotifyServiceManager(std::string_view state) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment meanwhile
  const char* const variable = std::getenv("NOTIFY_SOCKET");
  const std::string_view path = variable == nullptr ? "" : variable;
  sockaddr_un address{};
  if (path.empty() || path.size() >= sizeof(address.sun_path)) return;
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // An abstract socket.

  const OwnedFd sender(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  (void)::sendto(sender.get(), state.data(), state.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address),
                 static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size()));
}

}  // namespace

void TellWaiting() { NotifyServiceManager("STATUS=waiting for a quorum of the members"); }

void TellReady() { NotifyServiceManager("READY=1\nSTATUS=serving clients"); }

void TellServing(bool has_leader) {
  NotifyServiceManager(has_leader ? "STATUS=serving clients"
                                  : "STATUS=no leader: serving only serializable reads");
}

void TellStopping() { NotifyServiceManager("STOPPING=1\nSTATUS=handing leadership over"); }

}  // namespace keelson::server
