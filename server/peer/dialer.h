// Makes one connection to one of a peer's URLs.
#pragma once

#include <asio/generic/stream_protocol.hpp>
#include <asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/loop/asio_loop.h"
#include "server/peer/peer_stream.h"
#include "server/peer/peer_url.h"

namespace keelson::server {

// One attempt. Loop thread only; owned by a shared_ptr.
class Dialer : public std::enable_shared_from_this<Dialer> {
 public:
  using Done = std::function<void(absl::StatusOr<std::unique_ptr<PeerStream>>)>;

  // `loop` outlives the dialer. `dead_after` is for the stream (MakeTcpStream).
  Dialer(AsioLoop& loop, Duration dead_after);

  // Resolves the host and tries its addresses in turn. `done` is called once, on the loop and never
  // from inside Start; not at all after Cancel. Unavailable or DeadlineExceeded.
  // `timeout` applies to each address. If the name server takes longer than that or fails, the last
  // known addresses are used; without any, the dialer waits for the name server.
  // REQUIRES: called once.
  void Start(PeerUrl url, Duration timeout, Done done);
  void Cancel();

 private:
  using Endpoint = asio::generic::stream_protocol::endpoint;

  void Resolve();
  void ConnectTo(const std::vector<asio::ip::address>& addresses);
  void ConnectNext(absl::Status last_error);
  void Fail(absl::Status status);

  AsioLoop& loop_;
  const Duration dead_after_;
  PeerUrl url_;
  Done done_;  // null: finished or cancelled
  Duration timeout_{};
  asio::generic::stream_protocol::socket socket_;
  std::vector<Endpoint> endpoints_;
  size_t tried_ = 0;  // of `endpoints_`
  Loop::TimerId timer_ = 0;
};

}  // namespace keelson::server
