#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <sys/socket.h>

#include <cstdlib>
#include <future>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/atomic_file.h"
#include "base/owned_fd.h"
#include "base/ssl_handles.h"
#include "kvctl/cli/http_get.h"
#include "server/tls/authority.h"
#include "tests/harness/ports.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl::http_get_test {
namespace {

using ::testing::HasSubstr;

// Sets a variable of the environment for a scope. No other thread runs while it does so.
// NOLINTBEGIN(concurrency-mt-unsafe)
class ScopedVariable {
 public:
  ScopedVariable(const char* name, const std::string& value) : name_(name) {
    if (const char* old = std::getenv(name)) old_ = old;
    setenv(name, value.c_str(), 1);
  }
  ~ScopedVariable() { old_ ? setenv(name_, old_->c_str(), 1) : unsetenv(name_); }

 private:
  const char* name_;
  std::optional<std::string> old_;
};
// NOLINTEND(concurrency-mt-unsafe)

// A server on the loopback interface that serves one connection for each call of Get.
class HttpGetTest : public ::testing::Test {
 protected:
  void SetUp() override {
    sockaddr_in address = {};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(port_.port()));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    const int yes = 1;
    setsockopt(listener_.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    ASSERT_EQ(bind(listener_.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    ASSERT_EQ(listen(listener_.get(), 1), 0);
    const timeval timeout = {.tv_sec = 10, .tv_usec = 0};
    setsockopt(listener_.get(), SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
  }

  static server::Authority MakeCa(const std::string& name) {
    return server::Authority::Make(name, absl::ToUnixSeconds(absl::Now()), 3600);
  }

  std::string Save(const std::string& name, const std::string& text) const {
    std::string path = directory_.path() + "/" + name;
    EXPECT_TRUE(WriteFileAtomically(path, text).ok());
    return path;
  }

  // Returns the path of a file with a certificate and its key.
  std::string Issue(const std::string& name, const std::vector<std::string>& hosts) const {
    const auto issued = ca_.Issue({.common_name = name,
                                   .hosts = hosts,
                                   .now = absl::ToUnixSeconds(absl::Now()),
                                   .valid_seconds = 3600});
    return Save(name + ".pem", issued.value().cert + issued->key);
  }

  void UseTls(const std::string& common_name, const std::vector<std::string>& hosts) {
    const std::string file = Issue(common_name, hosts);
    context_.reset(SSL_CTX_new(TLS_server_method()));
    SSL_CTX_use_certificate_chain_file(context_.get(), file.c_str());
    SSL_CTX_use_PrivateKey_file(context_.get(), file.c_str(), SSL_FILETYPE_PEM);
    SSL_CTX_load_verify_locations(context_.get(), ca_file_.c_str(), nullptr);
  }

  absl::StatusOr<HttpAnswer> Get(const client::TlsOptions& tls = {}, const char* scheme = "") {
    [[maybe_unused]] const auto served = std::async(std::launch::async, [this] { Serve(); });
    return HttpGet(scheme + endpoint_, "/health", absl::Seconds(10), tls);
  }
  std::string ErrorOf(const client::TlsOptions& tls) {
    return std::string(Get(tls).status().message());
  }

  void Serve() {
    sigset_t broken_pipe;
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
    const OwnedFd connection(accept(listener_.get(), nullptr, nullptr));
    BIO* stream = BIO_new_socket(connection.get(), BIO_NOCLOSE);
    if (context_ != nullptr) stream = BIO_push(BIO_new_ssl(context_.get(), 0), stream);
    char bytes[4096];
    const int count = BIO_read(stream, bytes, sizeof(bytes));
    if (count > 0) {
      request_.assign(bytes, static_cast<size_t>(count));
      BIO_write(stream, response_.data(), static_cast<int>(response_.size()));
    }
    // Closing with unread input would reset the connection before the client has read an alert.
    shutdown(connection.get(), SHUT_WR);
    while (read(connection.get(), bytes, sizeof(bytes)) > 0) {
    }
    BIO_free_all(stream);
  }

  const keelson::testing::TempDir directory_;
  const keelson::testing::PortLease port_;
  const std::string endpoint_ = absl::StrCat("127.0.0.1:", port_.port());
  const OwnedFd listener_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
  const server::Authority ca_ = MakeCa("ours");
  const std::string ca_file_ = Save("ca.crt", ca_.cert());
  SslContextPtr context_;
  std::string request_;
  std::string response_ = "HTTP/1.1 503 No\r\nDATE:  today\r\nContent-Length: 4\r\n\r\nsick";
};

TEST_F(HttpGetTest, AResponseHasItsStatusDateAndBody) {
  const auto answer = Get();
  ASSERT_TRUE(answer.ok()) << answer.status();
  EXPECT_EQ(answer->status, 503);
  EXPECT_EQ(answer->date, "today");
  EXPECT_EQ(answer->body, "sick");
  EXPECT_THAT(request_, ::testing::StartsWith("GET /health "));
}

TEST_F(HttpGetTest, AProxyInTheEnvironmentIsIgnored) {
  const keelson::testing::PortLease closed;
  const ScopedVariable proxy("http_proxy", absl::StrCat("http://127.0.0.1:", closed.port()));
  const ScopedVariable exceptions("no_proxy", "none.example");
  EXPECT_EQ(Get().status(), absl::OkStatus());
}

TEST_F(HttpGetTest, ASilentServerExceedsTheDeadline) {
  EXPECT_TRUE(absl::IsDeadlineExceeded(HttpGet(endpoint_, "/", absl::Milliseconds(50)).status()));
}

TEST_F(HttpGetTest, ABodyAbove32MiBIsRefused) {
  response_ = "HTTP/1.1 200 OK\r\n\r\n" + std::string((32 << 20) + 1, 'x');
  EXPECT_TRUE(absl::IsResourceExhausted(Get().status()));
}

TEST_F(HttpGetTest, OnlyHostAndPortAreAnEndpoint) {
  for (const std::string& endpoint : {"unix://" + directory_.path(), "user@" + endpoint_,
                                      "ftp://" + endpoint_, std::string("127.0.0.1")}) {
    EXPECT_TRUE(absl::IsInvalidArgument(HttpGet(endpoint, "/", absl::Seconds(1)).status()));
  }
}

TEST_F(HttpGetTest, TheCertificateMustBeForTheEndpointOrTheServerName) {
  UseTls("member", {"store.example"});
  EXPECT_EQ(ErrorOf({.ca_file = ca_file_}), "can't connect over TLS: IP address mismatch");
  EXPECT_EQ(ErrorOf({.ca_file = ca_file_, .server_name = "other.example"}),
            "can't connect over TLS: hostname mismatch");
  EXPECT_EQ(ErrorOf({.ca_file = ca_file_, .server_name = "store.example"}), "");
  EXPECT_THAT(request_, HasSubstr("\r\nHost: " + endpoint_ + "\r\n"));
}

TEST_F(HttpGetTest, AnAddressInTheCommonNameDoesNotCount) {
  UseTls("127.0.0.1", {});
  EXPECT_THAT(ErrorOf({.ca_file = ca_file_}), HasSubstr("IP address mismatch"));
}

TEST_F(HttpGetTest, TheCaFileReplacesTheCasOfTheSystem) {
  UseTls("member", {"127.0.0.1"});
  const ScopedVariable system("SSL_CERT_FILE", ca_file_);
  EXPECT_EQ(Get({}, "https://").status(), absl::OkStatus());
  EXPECT_THAT(ErrorOf({.ca_file = Save("other.crt", MakeCa("other").cert())}),
              HasSubstr("can't connect over TLS: "));
}

TEST_F(HttpGetTest, SkippingVerificationAcceptsAnyCertificate) {
  UseTls("member", {"store.example"});
  EXPECT_EQ(ErrorOf({.skip_verify = true}), "");
}

TEST_F(HttpGetTest, TheClientShowsItsCertificate) {
  UseTls("member", {"127.0.0.1"});
  SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  EXPECT_EQ(ErrorOf({.ca_file = ca_file_}),
            "can't read over TLS: tlsv13 alert certificate required");
  const std::string own = Issue("user", {});
  EXPECT_EQ(ErrorOf({.ca_file = ca_file_, .cert_file = own, .key_file = own}), "");
}

TEST_F(HttpGetTest, AServerWithoutTlsIsRecognized) {
  EXPECT_THAT(ErrorOf({.ca_file = ca_file_}), HasSubstr(" over TLS: wrong version number"));
}

}  // namespace
}  // namespace keelson::kvctl::http_get_test
