#include "cluster/drivers/engine/registry.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <unistd.h>

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/system_cas.h"
#include "base/try.h"
#include "cluster/drivers/engine/image_name.h"

namespace keelson::engine {
namespace {

constexpr char kAcceptManifests[] =
    "Accept: application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "
    "application/vnd.docker.distribution.manifest.list.v2+json, "
    "application/vnd.docker.distribution.manifest.v2+json";

bool IsInRange(const std::string& host, const std::string& range) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(range, '/');
  in_addr address{};
  in_addr network{};
  int bits = 0;
  if (inet_pton(AF_INET, host.c_str(), &address) != 1 ||
      inet_pton(AF_INET, parts.first.c_str(), &network) != 1 ||
      !absl::SimpleAtoi(parts.second, &bits) || bits < 0 || bits > 32) {
    return false;
  }
  return uint64_t{ntohl(address.s_addr ^ network.s_addr)} >> (32 - bits) == 0;
}

struct RegistryResponse {
  long status = 0;
  std::map<std::string, std::string> headers = {};  // by their lowercase names
  std::string body = {};

  static size_t OnHeader(char* bytes, size_t one, size_t count, void* self) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(absl::string_view(bytes, one * count), absl::MaxSplits(':', 1));
    static_cast<RegistryResponse*>(self)->headers[absl::AsciiStrToLower(parts.first)] =
        std::string(absl::StripAsciiWhitespace(parts.second));
    return one * count;
  }

  static size_t OnBody(char* bytes, size_t one, size_t count, void* self) {
    constexpr size_t kMaxBody = 1 << 20;
    std::string& body = static_cast<RegistryResponse*>(self)->body;
    body.append(bytes, one * count);
    return body.size() > kMaxBody ? 0 : one * count;
  }
};

// Returns the value of `name` in a header such as `Bearer realm="https://...",service="..."`.
std::string ChallengeParameter(const std::string& challenge, const std::string& name) {
  const size_t found = challenge.find(name + "=\"");
  if (found == std::string::npos) return "";
  const size_t start = found + name.size() + 2;
  return challenge.substr(start, challenge.find('"', start) - start);
}

// Returns the header for a login with a password, or nothing for any other login.
std::vector<std::string> BasicAuthorization(const std::string& login) {
  std::string text;
  if (!absl::WebSafeBase64Unescape(login, &text)) return {};
  const auto json = ParseJson(text);
  if (!json.ok() || json->TextOf("username").empty()) return {};
  const std::string pair = absl::StrCat(json->TextOf("username"), ":", json->TextOf("password"));
  return {"Authorization: Basic " + absl::Base64Escape(pair)};
}

class RegistryClient {
 public:
  RegistryClient(const std::string& image, const std::string& login, RegistryAccess access)
      : name_(ReadImageName(image)),
        basic_(BasicAuthorization(login)),
        access_(std::move(access)) {}

  absl::StatusOr<std::string> Digest(const std::string& scheme) const {
    const bool is_hub = name_.registry == "docker.io";
    const std::string url =
        absl::StrCat(scheme, "://", is_hub ? "registry-1.docker.io" : name_.registry, "/v2/",
                     Path(), "/manifests/", name_.digest.empty() ? name_.tag : name_.digest);
    auto response = Send(Method::kHead, url, {kAcceptManifests});
    if (response.ok() && response->status == 401) {
      KEELSON_TRY_VALUE(headers, Authorize(response->headers["www-authenticate"]));
      headers.emplace_back(kAcceptManifests);
      response = Send(Method::kHead, url, headers);
    }
    if (!response.ok()) return response.status();
    const std::string& digest = response->headers["docker-content-digest"];
    if (response->status == 200 && IsImageId(digest)) return digest;
    return absl::UnknownError(
        absl::StrCat(name_.registry, " responded with ", response->status, " and no digest"));
  }

 private:
  enum class Method { kHead, kGet };

  std::string Path() const {
    const std::string path(absl::StripPrefix(name_.repository, name_.registry + "/"));
    const bool is_official = name_.registry == "docker.io" && !absl::StrContains(path, "/");
    return is_official ? "library/" + path : path;
  }

  // Returns the headers that meet the challenge.
  absl::StatusOr<std::vector<std::string>> Authorize(const std::string& challenge) const {
    if (!absl::StartsWithIgnoreCase(challenge, "Bearer ")) return basic_;
    const std::string realm = ChallengeParameter(challenge, "realm");
    const std::string url =
        absl::StrCat(realm, absl::StrContains(realm, "?") ? "&" : "?", "scope=repository:", Path(),
                     ":pull&service=", ChallengeParameter(challenge, "service"));
    KEELSON_TRY_VALUE(response, Send(Method::kGet, url, basic_));
    const JsonValue json = ParseJson(response.body).value_or(JsonValue());
    const std::string token = json.TextOf("token", json.TextOf("access_token"));
    if (token.empty() || token.find_first_of("\r\n") != std::string::npos) {
      return absl::UnknownError(absl::StrCat(name_.registry, " issued no token"));
    }
    return std::vector<std::string>{"Authorization: Bearer " + token};
  }

  void Configure(CURL* curl) const {
    constexpr long kConnectTimeoutMs = 1500;
    constexpr long kTimeoutMs = 3000;
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, kConnectTimeoutMs);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, kTimeoutMs);
    curl_easy_setopt(curl, CURLOPT_PROXY, access_.proxy.c_str());
    curl_easy_setopt(curl, CURLOPT_NOPROXY, access_.no_proxy.c_str());
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, access_.insecure ? "https,http" : "https");
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, access_.insecure ? 0L : 1L);
    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, access_.insecure ? 0L : 2L);
    const std::string authority = absl::StrCat("/etc/docker/certs.d/", name_.registry, "/ca.crt");
    if (::access(authority.c_str(), R_OK) == 0) {
      curl_easy_setopt(curl, CURLOPT_CAINFO, authority.c_str());
    } else if (const auto bundle = SystemCaFile()) {
      curl_easy_setopt(curl, CURLOPT_CAINFO, bundle->c_str());
    }
  }

  // Follows no redirect, so a login goes only to the registry and its token server.
  absl::StatusOr<RegistryResponse> Send(Method method, const std::string& url,
                                        const std::vector<std::string>& headers) const {
    const std::unique_ptr<CURL, void (*)(CURL*)> handle(curl_easy_init(), curl_easy_cleanup);
    if (handle == nullptr) return absl::ResourceExhaustedError("no memory for a request");
    CURL* const curl = handle.get();
    Configure(curl);
    curl_slist* list = nullptr;
    for (const std::string& header : headers) list = curl_slist_append(list, header.c_str());
    RegistryResponse response;
    curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
    curl_easy_setopt(curl, CURLOPT_NOBODY, method == Method::kHead ? 1L : 0L);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, list);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, RegistryResponse::OnHeader);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, &response);
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, RegistryResponse::OnBody);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, &response);
    const CURLcode code = curl_easy_perform(curl);
    curl_slist_free_all(list);
    if (code != CURLE_OK) {
      const std::string error = absl::StrCat(name_.registry, ": ", curl_easy_strerror(code));
      return code == CURLE_OPERATION_TIMEDOUT ? absl::DeadlineExceededError(error)
                                              : absl::UnavailableError(error);
    }
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &response.status);
    return response;
  }

  const ImageName name_;
  const std::vector<std::string> basic_;
  const RegistryAccess access_;
};

}  // namespace

Operation<RegistryAccess> InspectRegistryAccess(const std::string& registry) {
  return Query({.path = "/info"}, [registry](const JsonValue& info) {
    const JsonValue& config = Field(info, "RegistryConfig");
    const std::string host = registry.substr(0, registry.find(':'));
    const bool in_range =
        absl::c_any_of(config.TextsOf("InsecureRegistryCIDRs"), [&host](const std::string& range) {
          return IsInRange(host == "localhost" ? "127.0.0.1" : host, range);
        });
    const JsonValue& listed = Field(Field(config, "IndexConfigs"), registry);
    return RegistryAccess{.insecure = !listed.BoolOf("Secure", !in_range),
                          .mirrored = registry == "docker.io" && !config.ItemsOf("Mirrors").empty(),
                          .proxy = info.TextOf("HttpsProxy"),
                          .no_proxy = info.TextOf("NoProxy")};
  });
}

absl::StatusOr<std::string> HeadManifest(const std::string& image, const std::string& login,
                                         const RegistryAccess& access) {
  if (access.mirrored) return absl::FailedPreconditionError("the engine uses a mirror");
  const RegistryClient client(image, login, access);
  auto digest = client.Digest("https");
  if (access.insecure && absl::IsUnavailable(digest.status())) return client.Digest("http");
  return digest;
}

}  // namespace keelson::engine
