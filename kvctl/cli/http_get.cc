#include "kvctl/cli/http_get.h"

#include <curl/curl.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/certificate_chain.h"
#include "base/system_cas.h"
#include "client/keelson/detour.h"

namespace keelson::kvctl {
namespace {

constexpr size_t kMaxBodyBytes = 32 << 20;

struct HttpAddress {
  std::string host;  // an IPv6 address has no brackets
  uint32_t port = 0;
  bool tls = false;
};

absl::StatusOr<HttpAddress> ParseHttpAddress(const std::string& endpoint, bool tls) {
  absl::string_view rest = endpoint;
  if (absl::ConsumePrefix(&rest, "http://")) {
    tls = false;
  } else if (absl::ConsumePrefix(&rest, "https://")) {
    tls = true;
  }
  while (absl::ConsumeSuffix(&rest, "/")) {
  }
  const size_t colon = rest.rfind(':');
  uint32_t port = 0;
  if (colon == rest.npos || rest.find_first_of("/@?#") != rest.npos ||
      !absl::SimpleAtoi(rest.substr(colon + 1), &port)) {
    return absl::InvalidArgumentError(absl::StrCat(rest, " is not HOST:PORT"));
  }
  absl::string_view host = rest.substr(0, colon);
  if (absl::ConsumePrefix(&host, "[")) absl::ConsumeSuffix(&host, "]");
  return HttpAddress{.host = std::string(host), .port = port, .tls = tls};
}

std::string HostAndPort(const std::string& host, uint32_t port) {
  return absl::StrContains(host, ':') ? absl::StrCat("[", host, "]:", port)
                                      : absl::StrCat(host, ":", port);
}

// Extracts OpenSSL's reason from a message of libcurl.
absl::string_view TlsReason(absl::string_view message) {
  for (const absl::string_view before : {"SSL routines::", "SSL certificate problem: "}) {
    const size_t at = message.find(before);
    if (at != message.npos) message.remove_prefix(at + before.size());
  }
  return absl::StripSuffix(message, ", errno 0");
}

// One request. libcurl holds pointers to it, so it does not move.
class CurlRequest {
 public:
  CurlRequest(HttpAddress address, const client::TlsOptions& tls)
      : address_(std::move(address)),
        tls_(tls),
        name_(address_.tls && !tls.server_name.empty() ? tls.server_name : address_.host) {}

  absl::StatusOr<HttpAnswer> Get(const std::string& path, absl::Duration timeout) {
    SetTarget(path);
    Set(CURLOPT_PROXY, "");  // overrides http_proxy and https_proxy of the environment
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_NOSIGNAL, 1L);
    // libcurl reads 0 as "no limit", and refuses more than 24 days.
    Set(CURLOPT_TIMEOUT_MS, std::clamp<long>(absl::ToInt64Milliseconds(timeout), 1, 1 << 30));
    Set(CURLOPT_ERRORBUFFER, error_);
    Set(CURLOPT_WRITEFUNCTION, &OnBody);
    Set(CURLOPT_WRITEDATA, &answer_);
    Set(CURLOPT_HEADERFUNCTION, &OnHeader);
    Set(CURLOPT_HEADERDATA, &answer_);
    if (address_.tls) SetTls();
    if (code_ == CURLE_OK) code_ = curl_easy_perform(handle_.get());
    if (code_ != CURLE_OK) return Failure();
    long status = 0;
    curl_easy_getinfo(handle_.get(), CURLINFO_RESPONSE_CODE, &status);
    answer_.status = static_cast<int>(status);
    return std::move(answer_);
  }

 private:
  using List = std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)>;

  // Keeps the first error: a request is never sent with a part of its options.
  template <typename Value>
  void Set(CURLoption option, Value value) {
    if (code_ == CURLE_OK) code_ = curl_easy_setopt(handle_.get(), option, value);
  }

  // The URL has the name that TLS announces. The connection and the Host header have the endpoint.
  void SetTarget(const std::string& path) {
    const std::string endpoint = HostAndPort(address_.host, address_.port);
    const std::string url = absl::StrCat(address_.tls ? "https://" : "http://",
                                         HostAndPort(name_, address_.port), path);
    Set(CURLOPT_URL, url.c_str());
    if (address_.tls) detour_ = client::DetourTo(endpoint, tls_);
    if (detour_) Set(CURLOPT_UNIX_SOCKET_PATH, detour_->c_str());
    if (name_ == address_.host) return;
    connect_to_.reset(curl_slist_append(nullptr, ("::" + endpoint).c_str()));
    headers_.reset(curl_slist_append(nullptr, ("Host: " + endpoint).c_str()));
    Set(CURLOPT_CONNECT_TO, connect_to_.get());
    Set(CURLOPT_HTTPHEADER, headers_.get());
  }

  void SetTls() {
    const auto or_null = [](const std::string& file) {
      return file.empty() ? nullptr : file.c_str();
    };
    // By default libcurl would also trust the system's CAs.
    Set(CURLOPT_CAINFO, or_null(tls_.ca_file));
    Set(CURLOPT_CAPATH, static_cast<const char*>(nullptr));
    Set(CURLOPT_SSLCERT, or_null(tls_.cert_file));
    Set(CURLOPT_SSLKEY, or_null(tls_.key_file));
    Set(CURLOPT_SSL_VERIFYPEER, tls_.skip_verify ? 0L : 1L);
    // VerifyServer checks the name together with the chain. libcurl's own check would
    // accept an IP address in the common name.
    Set(CURLOPT_SSL_VERIFYHOST, 0L);
    Set(CURLOPT_SSL_CTX_FUNCTION, &OnTlsContext);
    Set(CURLOPT_SSL_CTX_DATA, this);
  }

  static CURLcode OnTlsContext(CURL* /*handle*/, void* ssl_context, void* self) {
    const auto* const request = static_cast<const CurlRequest*>(self);
    auto* const context = static_cast<SSL_CTX*>(ssl_context);
    if (request->tls_.ca_file.empty()) TrustSystemCas(SSL_CTX_get_cert_store(context));
    SSL_CTX_set_cert_verify_callback(context, &VerifyServer, self);
    return CURLE_OK;
  }

  static int VerifyServer(X509_STORE_CTX* handshake, void* self) {
    const ChainRules rules{.host = static_cast<const CurlRequest*>(self)->name_,
                           .allow_common_name = true};
    return VerifyHandshake(handshake, rules) ? 1 : 0;
  }

  static size_t OnBody(char* bytes, size_t /*one*/, size_t count, void* answer) {
    std::string& body = static_cast<HttpAnswer*>(answer)->body;
    if (body.size() + count > kMaxBodyBytes) return 0;
    body.append(bytes, count);
    return count;
  }

  static size_t OnHeader(char* bytes, size_t /*one*/, size_t count, void* answer) {
    constexpr absl::string_view kDate = "date:";
    const absl::string_view line(bytes, count);
    if (absl::StartsWithIgnoreCase(line, kDate)) {
      static_cast<HttpAnswer*>(answer)->date =
          std::string(absl::StripAsciiWhitespace(line.substr(kDate.size())));
    }
    return count;
  }

  absl::Status Failure() const {
    const absl::string_view message = error_[0] != '\0' ? error_ : curl_easy_strerror(code_);
    // ssh accepts every connection, and closes it if the other end cannot connect.
    const bool closed = absl::StrContains(message, "SSL_ERROR_SYSCALL") ||
                        absl::StrContains(message, "unexpected eof") ||
                        absl::StrContains(message, "reset by peer") ||
                        absl::StrContains(message, "Broken pipe");
    if (detour_ &&
        (code_ == CURLE_COULDNT_CONNECT || (code_ == CURLE_SSL_CONNECT_ERROR && closed))) {
      return absl::UnavailableError("can't connect through SSH");
    }
    switch (code_) {
      case CURLE_OPERATION_TIMEDOUT:
        return absl::DeadlineExceededError("timeout: no response");
      case CURLE_WRITE_ERROR:
        return absl::ResourceExhaustedError("the response exceeds 32 MiB");
      case CURLE_SSL_CERTPROBLEM:
      case CURLE_SSL_CACERT_BADFILE:
        return absl::InvalidArgumentError(
            absl::StrCat("the files for TLS can't be used: ", message));
      case CURLE_SSL_CONNECT_ERROR:
      case CURLE_PEER_FAILED_VERIFICATION:
        return absl::UnavailableError(absl::StrCat("can't connect over TLS: ", TlsReason(message)));
      case CURLE_SEND_ERROR:
      case CURLE_RECV_ERROR:
      case CURLE_GOT_NOTHING:
        if (!address_.tls) break;
        return absl::UnavailableError(absl::StrCat("can't read over TLS: ", TlsReason(message)));
      default:
        break;
    }
    return absl::UnavailableError(message);
  }

  const HttpAddress address_;
  const client::TlsOptions& tls_;
  const std::string name_;  // that the server's certificate must have
  std::optional<std::string> detour_;
  HttpAnswer answer_;
  char error_[CURL_ERROR_SIZE] = {};
  List connect_to_{nullptr, &curl_slist_free_all};
  List headers_{nullptr, &curl_slist_free_all};
  // The handle comes last, because it uses the members above until it is destroyed.
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> handle_{curl_easy_init(),
                                                                    &curl_easy_cleanup};
  CURLcode code_ = handle_ != nullptr ? CURLE_OK : CURLE_FAILED_INIT;
};

}  // namespace

absl::StatusOr<HttpAnswer> HttpGet(const std::string& endpoint, const std::string& path,
                                   absl::Duration timeout, const client::TlsOptions& tls) {
  [[maybe_unused]] static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  auto address = ParseHttpAddress(endpoint, tls.wanted());
  if (!address.ok()) return address.status();
  return CurlRequest(*std::move(address), tls).Get(path, timeout);
}

}  // namespace keelson::kvctl
