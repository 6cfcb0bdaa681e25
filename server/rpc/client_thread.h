// A thread that does the socket calls, TLS, HTTP and gRPC framing of some connections. Their
// handlers still run on the main loop.
#pragma once

#include <map>
#include <memory>

#include "base/owned_fd.h"
#include "server/loop/latest.h"
#include "server/loop/threaded_loop.h"
#include "server/rpc/front_end.h"
#include "server/rpc/relay.h"

namespace keelson::server {

// The main loop owns it and calls all methods, which do what those of FrontEnd do.
class ClientThread {
 public:
  // All arguments outlive it.
  ClientThread(asio::io_context& main, const FrontEndOptions& options, const MethodTable& methods,
               HttpEndpoints& endpoints);
  ~ClientThread();

  void Adopt(OwnedFd socket, int family, const TlsPort* tls);
  // Waits for the thread, so that no later response reaches those connections.
  void CloseWhere(const std::function<bool(const CallerCertificate&)>& is_ended);
  void Flush() const { relay_.to_thread->Flush(); }
  void Shutdown(std::chrono::milliseconds grace, const std::function<void()>& done);

  // As of the thread's last turn. Connections that are on their way to it count as open.
  FrontEndStats stats() const;

 private:
  using Report = decltype(FrontEndOptions::on_trouble);

  FrontEndOptions OwnOptions();
  std::shared_ptr<TlsPort> OwnPort(const TlsPort& port);
  Report OnMain(const Report& report) const;

  ThreadedLoop thread_;
  std::unique_ptr<ThreadedLoop> handshakes_;  // It starts with the first client that speaks TLS.
  Relay relay_;
  RelayedMethods methods_;
  RelayedEndpoints endpoints_;
  std::map<const TlsPort*, std::shared_ptr<TlsPort>> ports_;
  uint64_t adopted_ = 0;
  Latest<FrontEndStats> stats_;
  std::unique_ptr<FrontEnd> front_end_;  // It belongs to the thread while that runs.
};

}  // namespace keelson::server
