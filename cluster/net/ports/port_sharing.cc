#include "cluster/net/ports/port_sharing.h"

#include <sys/socket.h>

#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "cluster/net/ports/listeners.h"

namespace keelson::net {

bool OfferOwnPort(Protocol protocol, uint16_t port) {
  namespace fs = std::filesystem;
  std::set<std::string> foreign;
  for (const Listener& listener : ListenersOf("/proc")) {
    if (listener.port == port && listener.protocol == TextOf(protocol))
      foreign.insert(listener.socket);
  }
  std::vector<int> own;
  std::error_code error;
  for (fs::directory_iterator file("/proc/self/fd", error), end; !error && file != end;
       file.increment(error)) {
    std::error_code closed;
    int fd = 0;
    if (foreign.erase(fs::read_symlink(file->path(), closed).string()) > 0 &&
        absl::SimpleAtoi(file->path().filename().string(), &fd)) {
      own.push_back(fd);
    }
  }
  if (!foreign.empty()) return false;
  const int on = 1;
  for (const int fd : own) ::setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  return true;
}

}  // namespace keelson::net
