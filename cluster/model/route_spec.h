// `x-ports` and `x-canary` of a service (docs/network/https.md).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "cluster/model/origin.h"

namespace keelson::model {

struct RouteSpec {
  enum class Protocol {
    kHttps,
    kHttp,
    kGrpc,  // As kHttps, and the container speaks HTTP/2.
  };
  std::string host = {};  // `*.example.com` stands for the names with one more label.
  // Has no trailing slash, so the root is empty. It matches whole segments unless it ends in `*`.
  std::string path = {};
  int64_t port = 0;  // Of the container. A redirect has none.
  Protocol protocol = Protocol::kHttps;
  bool strip_path = false;
  std::vector<std::string> allow = {};  // Addresses and ranges. If empty, all clients are allowed.
  std::vector<std::string> users = {};  // NAME:HASH. If empty, no login is needed.
  // A URL without a trailing slash, to which the proxy appends the request's path and query.
  std::optional<std::string> redirect = {};

  // A route with this name has one owner.
  std::string name() const { return host + path; }
  bool is_wildcard() const { return host.starts_with("*."); }
  bool uses_tls() const { return protocol != Protocol::kHttp; }
  friend bool operator==(const RouteSpec&, const RouteSpec&) = default;
};
std::span<const std::string_view> NamesOf(RouteSpec::Protocol);
void Describe(Fields<RouteSpec>& field);

// Gives the host, the path and the redirect the form above, however a user has typed them.
void Normalize(RouteSpec* route);

// Returns what is wrong, without quoting a password. The fields of a route without a fault have no
// character that means anything in the proxy's configuration.
std::optional<std::string> FaultOf(const RouteSpec& route);

struct RedirectTarget {
  bool uses_tls = true;
  std::string host = {};
  std::string path = {};
};
// Absent unless the route has a redirect that begins with http:// or https://.
std::optional<RedirectTarget> RedirectTargetOf(const RouteSpec& route);

// An IP address, with or without the length of a prefix.
bool IsAddressRange(const std::string& text);
// A domain name, or a wildcard for one.
bool IsRouteHost(std::string_view host);
// The wildcard that covers `host`. A wildcard yields itself.
std::string WildcardOver(std::string_view host);
// In lower case, with at least two labels.
bool IsDomainName(std::string_view name);
// No public CA certifies names in these domains.
inline constexpr const char* kPrivateDomains[] = {"internal", "test", "localhost",
                                                  "local",    "lan",  "home.arpa"};
bool IsPrivateName(std::string_view name);

struct CanarySpec {
  int64_t share = 10;  // The percentage of requests.
  absl::Duration duration = absl::Minutes(1);
  int64_t tolerance = 2;  // By how many percentage points the rate of errors may rise.
  friend bool operator==(const CanarySpec&, const CanarySpec&) = default;
};
void Describe(Fields<CanarySpec>& field);

}  // namespace keelson::model
