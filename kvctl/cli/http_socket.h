// A connection of one HTTP request, with or without TLS, that never blocks beyond its deadline.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "base/ssl_handles.h"
#include "client/keelson/options.h"

struct addrinfo;

namespace keelson::kvctl {

class HttpSocket {
 public:
  // Unavailable or DeadlineExceeded.
  static absl::StatusOr<std::unique_ptr<HttpSocket>> Connect(const addrinfo& address,
                                                             absl::Time deadline);
  ~HttpSocket();
  HttpSocket(const HttpSocket&) = delete;
  HttpSocket& operator=(const HttpSocket&) = delete;

  // Speaks TLS from here on, with who proves to be `host`.
  absl::Status Secure(const client::TlsOptions& options, const std::string& host);

  absl::Status Send(std::string_view bytes);
  // Everything until the other side closes. ResourceExhausted for more than 32 MiB.
  absl::StatusOr<std::string> ReadAll();

 private:
  HttpSocket(int fd, absl::Time deadline) : fd_(fd), deadline_(deadline) {}
  static absl::Status Failed(const char* what);
  absl::Status WaitFor(int16_t events);
  // Waits for what the last call of OpenSSL wants; an error where it can't go on.
  absl::Status WaitForSsl(int result, const char* what);

  const int fd_;
  const absl::Time deadline_;
  SslContextPtr context_;
  SslPtr ssl_;  // null: without TLS
};

}  // namespace keelson::kvctl
