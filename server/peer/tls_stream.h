// PeerStream that speaks TLS over another one.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/peer/peer_stream.h"
#include "server/seams/seams.h"
#include "server/tls/tls_session.h"

namespace keelson::server {

// How this member proves who it is, and whom it believes.
struct PeerTls {
  std::shared_ptr<TlsContext> context;
  // Runs `work` off the loop, then `done` on it: handshakes compute, and read files.
  std::function<void(std::function<void()> work, std::function<void()> done)> run_beside;
  // A member's certificate need not be for a host of its peer URLs.
  bool any_host = false;
};

// `loop` and `tls` outlive the stream. A server's stream speaks without TLS, if `plain_too` and the
// other side begins so. Of what is written before the handshake has ended 64 KiB are kept.
std::unique_ptr<PeerStream> MakeTlsServerStream(std::unique_ptr<PeerStream> wire, Loop& loop,
                                                const PeerTls& tls, bool plain_too);
// `host` is who is to answer: a name, or an address without brackets.
std::unique_ptr<PeerStream> MakeTlsClientStream(std::unique_ptr<PeerStream> wire, Loop& loop,
                                                const PeerTls& tls, const std::string& host);

// Whether the first bytes of a connection are an alert or a handshake of TLS.
inline bool BeginsTlsRecord(std::string_view bytes) {
  return bytes.starts_with('\x15') || bytes.starts_with('\x16');
}
inline constexpr char kSpeaksTls[] = "the other side speaks TLS, but the URL is http";

}  // namespace keelson::server
