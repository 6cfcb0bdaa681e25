#include "cluster/ingress/name_probe.h"

#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cluster/model/public_address.h"

namespace keelson::ingress {
namespace {

std::string PublicAddressesText(const ProbedHosts& hosts) {
  std::string text;
  for (const auto& [address, private_address] : hosts.private_addresses) {
    absl::StrAppend(&text, text.empty() ? "; the hosts' public addresses are " : ", ", address);
  }
  return text;
}

bool HasWebPort(const std::string& url, const std::string& host) {
  for (const char* const scheme : {"http://", "https://"}) {
    for (const char* const port : {"/", ":80/", ":443/"}) {
      if (absl::StartsWithIgnoreCase(url, absl::StrCat(scheme, host, port))) return true;
    }
  }
  return false;
}

// Let's Encrypt follows ten redirects to the ports 80 and 443, and checks no certificate there.
// A redirect that cannot be followed is returned as the response.
absl::StatusOr<web::Response> FetchChallenge(const TestChallenge& challenge,
                                             const std::string& address,
                                             const web::Fetcher& fetch) {
  constexpr int kMaxRedirects = 10;
  web::Request request{.url = absl::StrCat("http://", challenge.name,
                                           "/.well-known/acme-challenge/", challenge.token),
                       .address = address,
                       .timeout = absl::Seconds(5),
                       .accepts_any_certificate = true};
  auto response = fetch(request);
  for (int i = 0; i < kMaxRedirects && response.ok() && response->redirect; ++i) {
    request.url = response->redirect.value_or("");
    const std::optional<std::string> host = web::HostOfUrl(request.url);
    if (!host || !HasWebPort(request.url, *host)) break;
    request.address = host == challenge.name ? std::optional(address) : std::nullopt;
    auto next = fetch(request);
    if (!next.ok()) break;
    response = std::move(next);
  }
  return response;
}

}  // namespace

ProbedHosts ProbedHostsOf(const model::ClusterView& view) {
  ProbedHosts hosts;
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info) continue;
    hosts.some_are_lost |= !host.live;
    const auto public_address = model::PublicAddressOf(host.settings);
    if (public_address && host.live) hosts.private_addresses[*public_address] = host.info->address;
  }
  return hosts;
}

absl::Status ProbeName(const TestChallenge& challenge, const ProbedHosts& hosts,
                       const ProbeNetwork& network) {
  const auto fault = [&](const auto&... parts) {
    return absl::FailedPreconditionError(
        absl::StrCat(challenge.name, parts..., PublicAddressesText(hosts)));
  };
  const auto addresses = network.resolve(challenge.name);
  if (!addresses.ok())
    return fault(" has no address in the DNS (", addresses.status().message(),
                 "); point it to the hosts");
  bool reached = false;
  absl::Status silence;
  for (const std::string& address : *addresses) {
    // The CA has its own IPv6, and falls back to IPv4 if it cannot connect.
    const bool is_ipv6 = absl::StrContains(address, ':');
    if (!network.has_route_to(address)) {
      if (is_ipv6) continue;
      return fault(" points to ", address,
                   ", to which the hosts have no route; correct that DNS record");
    }
    auto response = FetchChallenge(challenge, address, network.fetch);
    // Many NATs do not let a host reach the public addresses of its own network.
    const auto host = hosts.private_addresses.find(address);
    if (!response.ok() && host != hosts.private_addresses.end())
      response = FetchChallenge(challenge, host->second, network.fetch);
    if (!response.ok()) {
      silence = fault(" points to ", address,
                      ", where port 80 does not respond; check the DNS record and the firewall");
      // The cluster does not know every address that leads to a lost host.
      if (is_ipv6 || hosts.some_are_lost) continue;
      return silence;
    }
    if (response->redirect)
      return fault(" points to ", address,
                   ", which redirects the challenge to a server that does "
                   "not respond; let it pass /.well-known/acme-challenge/ to port 80 of the hosts");
    if (response->body != absl::StrCat(challenge.token, ".", challenge.thumbprint))
      return fault(
          " points to ", address, ", where another server responds with ", response->status,
          response->status >= 500 ? "; if that is a load balancer, it does not reach the hosts yet"
                                  : "; correct the DNS record");
    reached = true;
  }
  return reached ? absl::OkStatus() : silence;
}

}  // namespace keelson::ingress
