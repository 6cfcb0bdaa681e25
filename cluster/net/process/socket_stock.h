// Opens the sockets that this process listens on, or takes those that an earlier process handed on.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/owned_fd.h"
#include "cluster/net/network_state.h"

namespace keelson::net {

// Names a socket between processes: "tcp//8080", "udp/10.210.1.1/53".
std::string SocketName(Protocol protocol, std::string_view ip, uint16_t port);

// Sends small writes at once, and notices within two minutes that the other end is gone. A
// connection inherits this from the socket that accepts it.
void PrepareTcp(int socket);

class SocketStock {
 public:
  struct Opened {
    OwnedFd socket;
    int error = 0;  // errno, if there is no socket
  };

  // Whether a socket may have its port together with this process's sockets on other addresses.
  enum class Sharing { kNone, kWithOwnSockets };

  void Put(std::string name, OwnedFd socket) { handed_on_[std::move(name)] = std::move(socket); }
  OwnedFd Take(const std::string& name);
  // Closes what nobody wanted.
  void Clear() { handed_on_.clear(); }

  // Non-blocking; of TCP a listening one. `ip` "" means all addresses of both families. An address
  // that the host lacks is no error: it may come later, as a floating one or with the bridge does.
  Opened Open(Protocol protocol, const std::string& ip, uint16_t port,
              Sharing sharing = Sharing::kNone);

 private:
  std::map<std::string, OwnedFd> handed_on_;
};

}  // namespace keelson::net
