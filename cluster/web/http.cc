#include "cluster/web/http.h"

#include <curl/curl.h>
#include <netdb.h>

#include <array>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/os.h"
#include "base/owned_fd.h"
#include "base/ssl_handles.h"
#include "base/system_cas.h"

namespace keelson::web {
namespace {

using CurlList = std::unique_ptr<curl_slist, FreeBy<curl_slist_free_all>>;
using AddressList = std::unique_ptr<addrinfo, FreeBy<freeaddrinfo>>;

size_t AppendBody(char* data, size_t /*one*/, size_t size, void* target) {
  constexpr size_t kMaxBody = 1 << 20;
  return static_cast<std::string*>(target)->append(data, size).size() <= kMaxBody ? size : 0;
}

absl::StatusOr<Response> Perform(CURL* curl) {
  Response response;
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, AppendBody);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &response.body);
  if (const CURLcode code = curl_easy_perform(curl); code != CURLE_OK) {
    return absl::UnavailableError(curl_easy_strerror(code));
  }
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &response.status);
  char* redirect = nullptr;
  curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &redirect);
  if (redirect != nullptr) response.redirect = redirect;
  for (curl_header* one = curl_easy_nextheader(curl, CURLH_HEADER, -1, nullptr); one != nullptr;
       one = curl_easy_nextheader(curl, CURLH_HEADER, -1, one)) {
    response.headers[absl::AsciiStrToLower(one->name)] = one->value;
  }
  return response;
}

void SetUpTls(CURL* curl, const Request& request) {
  std::string ca = request.ca.value_or("");
  curl_blob blob{ca.data(), ca.size(), CURL_BLOB_COPY};
  if (request.ca) {
    curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, &blob);
  } else if (const auto bundle = SystemCaFile()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, bundle->c_str());
  }
  if (request.accepts_any_certificate) {
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
  }
  if (request.identity) {
    curl_easy_setopt(curl, CURLOPT_SSLCERT, request.identity->certificate_file.c_str());
    curl_easy_setopt(curl, CURLOPT_SSLKEY, request.identity->key_file.c_str());
  }
}

absl::StatusOr<AddressList> Lookup(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  const int error = getaddrinfo(name.c_str(), "80", &hints, &found);
  if (error != 0) return absl::NotFoundError(gai_strerror(error));
  return AddressList(found);
}

}  // namespace

absl::StatusOr<Response> Fetch(const Request& request) {
  const std::unique_ptr<CURL, FreeBy<curl_easy_cleanup>> handle(curl_easy_init());
  CURL* const curl = handle.get();
  curl_easy_setopt(curl, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "keelson");
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, absl::ToInt64Milliseconds(request.timeout));
  const CurlList headers(
      curl_slist_append(nullptr, ("Content-Type: " + request.content_type).c_str()));
  if (request.body) {
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body->c_str());
  }
  if (request.method) curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method->c_str());
  if (request.bearer_token) {
    curl_easy_setopt(curl, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, request.bearer_token->c_str());
  }
  SetUpTls(curl, request);
  CurlList target;
  if (const auto& address = request.address) {
    const std::string host = absl::StrContains(*address, ':') ? "[" + *address + "]" : *address;
    target.reset(curl_slist_append(nullptr, absl::StrCat("::", host, ":").c_str()));
    curl_easy_setopt(curl, CURLOPT_CONNECT_TO, target.get());
    curl_easy_setopt(curl, CURLOPT_PROXY, "");
  }
  return Perform(curl);
}

std::optional<std::string> HostOfUrl(const std::string& url) {
  const std::unique_ptr<CURLU, FreeBy<curl_url_cleanup>> parsed(curl_url());
  char* host = nullptr;
  if ((!absl::StartsWithIgnoreCase(url, "http://") &&
       !absl::StartsWithIgnoreCase(url, "https://")) ||
      curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK ||
      curl_url_get(parsed.get(), CURLUPART_HOST, &host, 0) != CURLUE_OK) {
    return std::nullopt;
  }
  return std::string(std::unique_ptr<char, FreeBy<curl_free>>(host).get());
}

absl::StatusOr<std::vector<std::string>> Resolve(const std::string& name) {
  // The final dot keeps search domains and /etc/hosts out of it, which a CA does not see either.
  const auto list = Lookup(name + ".");
  if (!list.ok()) return list.status();
  std::vector<std::string> addresses;
  for (const addrinfo* one = list->get(); one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                NI_NUMERICHOST);
    addresses.emplace_back(text.data());
  }
  return addresses;
}

bool HasRouteTo(const std::string& address) {
  const auto list = Lookup(address);
  if (!list.ok()) return false;
  const OwnedFd probe = os::Socket((*list)->ai_family, SOCK_DGRAM);
  return connect(probe.get(), (*list)->ai_addr, (*list)->ai_addrlen) == 0;
}

}  // namespace keelson::web
