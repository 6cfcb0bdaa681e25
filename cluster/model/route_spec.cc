#include "cluster/model/route_spec.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/ip_address.h"
#include "base/view.h"
#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

bool IsMadeOf(std::string_view text, std::string_view signs) {
  return !text.empty() && std::ranges::all_of(text, [signs](char c) {
    return absl::ascii_isalnum(c) || signs.find(c) != std::string_view::npos;
  });
}

bool IsRoutePath(std::string path) {
  if (path.size() > 2 && path.back() == '*') path.pop_back();
  path += "/";
  return path[0] == '/' && path.size() <= 256 && IsMadeOf(path, "/-_.~") &&
         !absl::StrContains(path, "//") && !absl::StrContains(path, "/./") &&
         !absl::StrContains(path, "/../");
}

// The proxy computes the hash for each request, so a costly one would stall all routes.
bool IsCheapHash(const std::string& hash) {
  const std::vector<std::string> parts = absl::StrSplit(hash, '$');
  if (parts.size() != 4 || !parts[0].empty() || !IsMadeOf(hash, "$./")) return false;
  if (parts[1] == "5" || parts[1] == "6")
    return parts[2].size() <= 16 && parts[3].size() == (parts[1] == "5" ? 43 : 86);
  int cost = 0;
  return (parts[1] == "2a" || parts[1] == "2b" || parts[1] == "2y") && parts[2].size() == 2 &&
         absl::SimpleAtoi(parts[2], &cost) && cost >= 4 && cost <= 8 && parts[3].size() == 53;
}

void NormalizeHost(std::string* host) {
  *host = absl::AsciiStrToLower(absl::StripAsciiWhitespace(*host));
  if (host->ends_with('.')) host->pop_back();
}

std::optional<std::string> FaultOfDestination(const RouteSpec& route) {
  if (!route.redirect) {
    if (route.port >= 1 && route.port <= 65535) return std::nullopt;
    return "the container's port must be from 1 to 65535";
  }
  if (route.port != 0 || route.protocol == RouteSpec::Protocol::kGrpc)
    return "a redirect reaches no container, so it cannot have a port or the protocol grpc";
  const std::optional<RedirectTarget> target = RedirectTargetOf(route);
  if (target && IsDomainName(target->host) && IsRoutePath(target->path) &&
      !target->path.ends_with('*'))
    return std::nullopt;
  return "redirect must be a name such as example.com, or a URL such as https://example.com/shop "
         "without a port or a query";
}

}  // namespace

std::span<const std::string_view> NamesOf(RouteSpec::Protocol) {
  static constexpr std::string_view kNames[] = {"https", "http", "grpc"};
  return kNames;
}

void Describe(Fields<RouteSpec>& field) {
  field("host", &RouteSpec::host, kRequired);
  field("path", &RouteSpec::path);
  field("port", &RouteSpec::port, kRequired);
  field("protocol", &RouteSpec::protocol, kAlways);
  field("strip_path", &RouteSpec::strip_path);
  field("allow", &RouteSpec::allow);
  field("users", &RouteSpec::users);
  field("redirect", &RouteSpec::redirect);
}

void Describe(Fields<CanarySpec>& field) {
  field("share", &CanarySpec::share, kAlways);
  field("duration", &CanarySpec::duration, kAlways);
  field("tolerance", &CanarySpec::tolerance, kAlways);
}

void Normalize(RouteSpec* route) {
  NormalizeHost(&route->host);
  if (route->path.ends_with("/*")) route->path.pop_back();
  if (route->path.ends_with('/')) route->path.pop_back();
  if (route->redirect && !absl::StrContains(*route->redirect, "://"))
    route->redirect->insert(0, route->uses_tls() ? "https://" : "http://");
  std::optional<RedirectTarget> target = RedirectTargetOf(*route);
  if (!target) return;
  NormalizeHost(&target->host);
  if (target->path.ends_with('/')) target->path.pop_back();
  route->redirect =
      absl::StrCat(target->uses_tls ? "https://" : "http://", target->host, target->path);
}

std::optional<RedirectTarget> RedirectTargetOf(const RouteSpec& route) {
  if (!route.redirect) return std::nullopt;
  absl::string_view rest = *route.redirect;
  const bool uses_tls = absl::ConsumePrefix(&rest, "https://");
  if (!uses_tls && !absl::ConsumePrefix(&rest, "http://")) return std::nullopt;
  const size_t slash = std::min(rest.find('/'), rest.size());
  return RedirectTarget{uses_tls, std::string(rest.substr(0, slash)),
                        std::string(rest.substr(slash))};
}

bool IsAddressRange(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits('/', 1));
  const auto bits = BitsOfIpAddress(parts[0]);
  uint32_t prefix = 0;
  return IsMadeOf(text, ".:/") && bits &&
         (parts.size() == 1 || (absl::SimpleAtoi(parts[1], &prefix) && prefix <= *bits));
}

bool IsRouteHost(std::string_view host) {
  return host.size() <= 253 && IsDomainName(host.substr(host.starts_with("*.") ? 2 : 0));
}

std::string WildcardOver(std::string_view host) {
  return "*." + std::string(host.substr(host.find('.') + 1));
}

bool IsDomainName(std::string_view name) {
  const std::vector<std::string> labels = absl::StrSplit(ToAbsl(name), '.');
  const auto is_label = [](const std::string& label) {
    return IsMadeOf(label, "-") && label.size() <= 63 && label.front() != '-' &&
           label.back() != '-' && label == absl::AsciiStrToLower(label);
  };
  return name.size() <= 253 && labels.size() > 1 && std::ranges::all_of(labels, is_label) &&
         !absl::ascii_isdigit(labels.back()[0]);
}

bool IsPrivateName(std::string_view name) {
  return std::ranges::any_of(kPrivateDomains, [name](const char* domain) {
    return name.ends_with(std::string(".") + domain);
  });
}

std::optional<std::string> FaultOf(const RouteSpec& route) {
  if (!IsRouteHost(route.host)) {
    return absl::StrCat(
        "'", route.host,
        "' is not a name such as shop.example.com or *.example.com; IP "
        "addresses are not supported, and an international name needs its xn-- form");
  }
  if (!IsRoutePath(route.path))
    return "the path must begin with /, and consist of letters, digits and / - _ . ~";
  if (auto fault = FaultOfDestination(route)) return fault;
  if (route.strip_path && route.path.empty()) return "strip_path needs a path";
  for (const std::string& range : route.allow) {
    if (!IsAddressRange(range))
      return absl::StrCat("'", range, "' is not an address, or a range such as 10.0.0.0/8");
  }
  std::set<std::string> names;
  for (const std::string& user : route.users) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(user, absl::MaxSplits(':', 1));
    if (!IsMadeOf(parts.first, "-_.@") || parts.first.size() > 128 || !IsCheapHash(parts.second)) {
      return "a user must be NAME:HASH as `htpasswd -nB NAME` prints it, with each $ written as "
             "$$; "
             "MD5 (apr1), SHA-1 and bcrypt with a cost above 8 are not supported";
    }
    if (!names.insert(parts.first).second) return "the user " + parts.first + " is listed twice";
  }
  return std::nullopt;
}

}  // namespace keelson::model
