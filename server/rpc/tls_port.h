// TLS on the client port: what a front end puts before the connections of an address.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "base/output_queue.h"
#include "server/rpc/transport.h"
#include "server/tls/tls_context.h"

namespace keelson::server {

// Outlives its transports, which hold it. Loop thread only.
struct TlsPort : std::enable_shared_from_this<TlsPort> {
  std::shared_ptr<TlsContext> context;

  // Runs `work` off the loop, then `done` on it. Handshakes go there, one after the other, so that
  // a flood of them keeps no open connection waiting.
  std::function<void(std::function<void()> work, std::function<void()> done)> run_beside;

  // Clients without TLS are served, too: the first byte of each tells.
  bool plain_too = false;

  // What clients are is told by their certificates; see CallerCertificate.
  bool by_certificates = false;

  // Hears why a client was not let in. May be null.
  std::function<void(std::string_view peer, std::string_view reason)> on_refused = nullptr;

  // For what is on its way to the sockets.
  BlockPool blocks = {};

  // The transport of a client that speaks TLS over `socket`.
  std::shared_ptr<Transport> Wrap(std::shared_ptr<Transport> socket);
};

}  // namespace keelson::server
