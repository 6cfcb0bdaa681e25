#include "kvctl/cli/http_socket.h"

#include <netdb.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace keelson::kvctl {
namespace {

constexpr size_t kMost = 32 << 20;

}  // namespace

HttpSocket::~HttpSocket() { close(fd_); }

absl::Status HttpSocket::Failed(const char* what) {
  return absl::UnavailableError(absl::StrCat("can't ", what, ": ", std::strerror(errno)));
}

absl::StatusOr<std::unique_ptr<HttpSocket>> HttpSocket::Connect(const addrinfo& address,
                                                                absl::Time deadline) {
  const int fd = socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return Failed("open a socket");
  std::unique_ptr<HttpSocket> made(new HttpSocket(fd, deadline));
  if (connect(fd, address.ai_addr, address.ai_addrlen) == 0) return made;
  if (errno != EINPROGRESS) return Failed("connect");
  if (auto status = made->WaitFor(POLLOUT); !status.ok()) return status;
  int error = 0;
  socklen_t size = sizeof(error);
  getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
  errno = error;
  if (error != 0) return Failed("connect");
  return made;
}

absl::Status HttpSocket::WaitFor(int16_t events) {
  while (true) {
    const auto left =
        std::clamp<int64_t>(absl::ToInt64Milliseconds(deadline_ - absl::Now()), 0, 1 << 30);
    pollfd one{.fd = fd_, .events = events, .revents = 0};
    const int ready = poll(&one, 1, static_cast<int>(left));
    if (ready > 0) return absl::OkStatus();
    if (ready == 0) return absl::DeadlineExceededError("no answer in time");
    if (errno != EINTR) return Failed("wait");
  }
}

absl::Status HttpSocket::WaitForSsl(int result, const char* what) {
  const int wanted = SSL_get_error(ssl_.get(), result);
  if (wanted == SSL_ERROR_WANT_READ) return WaitFor(POLLIN);
  if (wanted == SSL_ERROR_WANT_WRITE) return WaitFor(POLLOUT);
  const long verdict = SSL_get_verify_result(ssl_.get());
  const char* const reason = verdict != X509_V_OK ? X509_verify_cert_error_string(verdict)
                                                  : ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return absl::UnavailableError(
      absl::StrCat("can't ", what, " over TLS: ", reason == nullptr ? "broken off" : reason));
}

absl::Status HttpSocket::Secure(const client::TlsOptions& options, const std::string& host) {
  context_.reset(SSL_CTX_new(TLS_client_method()));
  const std::string& name = options.server_name.empty() ? host : options.server_name;
  bool good = true;
  if (options.ca_file.empty()) {
    SSL_CTX_set_default_verify_paths(context_.get());
  } else {
    good = SSL_CTX_load_verify_locations(context_.get(), options.ca_file.c_str(), nullptr) == 1;
  }
  if (!options.cert_file.empty()) {
    good = good &&
           SSL_CTX_use_certificate_chain_file(context_.get(), options.cert_file.c_str()) == 1 &&
           SSL_CTX_use_PrivateKey_file(context_.get(), options.key_file.c_str(),
                                       SSL_FILETYPE_PEM) == 1;
  }
  ssl_.reset(SSL_new(context_.get()));
  SSL_set_verify(ssl_.get(), options.skip_verify ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, nullptr);
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl_.get()), name.c_str()) != 1) {
    good = good && SSL_set1_host(ssl_.get(), name.c_str()) == 1 &&
           SSL_set_tlsext_host_name(ssl_.get(), name.c_str()) == 1;
  }
  if (!good) return absl::InvalidArgumentError("the files for TLS can't be used");
  ERR_clear_error();
  SSL_set_fd(ssl_.get(), fd_);
  while (true) {
    const int result = SSL_connect(ssl_.get());
    if (result == 1) return absl::OkStatus();
    if (auto status = WaitForSsl(result, "connect"); !status.ok()) return status;
  }
}

absl::Status HttpSocket::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    absl::Status status = absl::OkStatus();
    ssize_t sent = 0;
    if (ssl_ != nullptr) {
      sent = SSL_write(ssl_.get(), bytes.data(), static_cast<int>(bytes.size()));
      if (sent <= 0) status = WaitForSsl(static_cast<int>(sent), "send");
    } else {
      sent = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent < 0) status = errno == EAGAIN || errno == EINTR ? WaitFor(POLLOUT) : Failed("send");
    }
    if (!status.ok()) return status;
    if (sent > 0) bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> HttpSocket::ReadAll() {
  std::string answer;
  std::array<char, 16384> buffer;
  while (answer.size() <= kMost) {
    absl::Status status = absl::OkStatus();
    ssize_t got = 0;
    if (ssl_ != nullptr) {
      got = SSL_read(ssl_.get(), buffer.data(), buffer.size());
      if (got <= 0 && SSL_get_error(ssl_.get(), static_cast<int>(got)) == SSL_ERROR_ZERO_RETURN) {
        return answer;
      }
      if (got <= 0) status = WaitForSsl(static_cast<int>(got), "read");
    } else {
      got = recv(fd_, buffer.data(), buffer.size(), 0);
      if (got == 0) return answer;
      if (got < 0) status = errno == EAGAIN || errno == EINTR ? WaitFor(POLLIN) : Failed("read");
    }
    if (!status.ok()) return status;
    if (got > 0) answer.append(buffer.data(), static_cast<size_t>(got));
  }
  return absl::ResourceExhaustedError("the answer is above 32 MiB");
}

}  // namespace keelson::kvctl
