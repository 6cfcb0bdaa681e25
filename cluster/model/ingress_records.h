// The records of routes and certificates. cluster/ingress/README.md describes the protocol.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/backup_target.h"
#include "cluster/model/route_spec.h"
#include "proto/keelson/cluster_keys.h"

namespace keelson::model {

void Describe(Fields<SealedValue>& field);

// The name in HostInfo::features of an agent that knows this setting, wildcard routes and
// redirects, and keeps an access log.
inline constexpr char kProxyFeature[] = "proxy";

// How the proxies treat their clients (docs/network/load-balancers.md).
struct ProxySetting {
  // The addresses and ranges that may name a client: in `client_header`, or by the PROXY protocol.
  std::vector<std::string> trusted_proxies = {};
  std::string client_header = "X-Forwarded-For";
  bool proxy_protocol = false;
  bool access_log = true;
  friend bool operator==(const ProxySetting&, const ProxySetting&) = default;
};
void Describe(Fields<ProxySetting>& field);

// Returns what is wrong. The fields of a setting without a fault have no character that means
// anything in the proxy's configuration.
std::optional<std::string> FaultOf(const ProxySetting& setting);

// One record, which admins write.
struct IngressSetting {
  static constexpr char kKeys[] = "/keelson/settings/_/ingress";

  bool labels = false;  // The labels of Traefik and VIRTUAL_HOST make routes.
  std::string acme_url = "https://acme-v02.api.letsencrypt.org/directory";
  std::string acme_email = {};
  std::string acme_ca = {};  // PEM: the CA of the ACME server itself, if the hosts do not trust it.
  bool probe = true;         // Before its first order, a name must lead to the cluster.
  // By URL: the `acme_ca` of former servers, which still renew their certificates.
  std::map<std::string, std::string> former_cas = {};
  ProxySetting proxy = {};
  Origin origin = {};
};
void Describe(Fields<IngressSetting>& field);

// By RouteSpec::name(). The scheduler leader writes it, and so decides the owner.
struct Route {
  static constexpr const char* kKeys = cluster_keys::kRoutes;

  AppId app = {};
  std::string service = {};
  RouteSpec spec = {};                        // Without its users.
  std::string users_digest = {};              // Empty if it has none.
  std::optional<SealedValue> for_hosts = {};  // The users, one on each line.
  friend bool operator==(const Route&, const Route&) = default;
};
void Describe(Fields<Route>& field);

// By the domain name, which may begin with "*.".
struct Certificate {
  static constexpr const char* kKeys = cluster_keys::kCertificates;
  enum class Source { kAcme, kCluster, kUser };

  Source source = Source::kAcme;
  std::optional<SealedValue> for_hosts = {};  // PEM: the chain, and then the key.
  std::string issuer = {};
  std::string acme_url = {};  // Of the server that has issued it.
  Millis begins = 0;
  Millis expires = 0;
  bool renew = false;                  // A user wants a new one now, from `order_server`.
  std::optional<Millis> advised = {};  // The time of renewal that the CA suggests (RFC 9773).

  // The attempts to get the next one.
  std::optional<std::string> error = {};
  int64_t orders = 0;  // Since the last success. An order is counted before it is sent.
  Millis retry_at = 0;
  std::string order_server = {};                 // The ACME server of these attempts.
  std::optional<std::string> order = {};         // The URL of the open order.
  std::optional<SealedValue> for_managers = {};  // The key of that order.
  std::optional<Millis> order_since = {};

  Millis renews() const;
};
std::span<const std::string_view> NamesOf(Certificate::Source);
void Describe(Fields<Certificate>& field);

// A secret that only managers open. The scheduler leader creates kAcme and kCluster when it first
// needs them. Admins write the others, whose names have a prefix.
struct Issuer {
  static constexpr const char* kKeys = cluster_keys::kIssuers;
  static constexpr char kAcme[] = "acme";
  static constexpr char kCluster[] = "cluster";
  static constexpr char kBindingPrefix[] = "binding/";  // and the URL of an ACME server
  static constexpr char kDnsPrefix[] = "dns/";          // and the name of a DnsZone
  static constexpr char kEntryPrefix[] = "entry/";      // and the name of an EntryAddress

  // The thumbprint of the account's key, the CA's certificate, or the key id of a binding.
  std::string public_part = {};
  SealedValue for_managers = {};  // The key.
};
void Describe(Fields<Issuer>& field);

// By APP/SERVICE. The scheduler leader writes it, and the rollout waits for its verdict.
struct Canary {
  static constexpr char kKeys[] = "/keelson/places/_/canaries/";
  enum class State { kRunning, kPassed, kFailed };

  AppId app = {};
  int64_t release = 0;
  int64_t attempt = 0;
  Millis started = 0;
  State state = State::kRunning;
  std::string message = {};

  std::set<AppId> apps() const { return {app}; }
  friend bool operator==(const Canary&, const Canary&) = default;
};
std::span<const std::string_view> NamesOf(Canary::State);
void Describe(Fields<Canary>& field);

struct CanaryCounts {
  Millis started = 0;  // Of the Canary that they belong to.
  int64_t new_requests = 0;
  int64_t new_errors = 0;
  int64_t old_requests = 0;
  int64_t old_errors = 0;
  int64_t new_unanswered = 0;
  int64_t old_unanswered = 0;
  friend bool operator==(const CanaryCounts&, const CanaryCounts&) = default;
};
void Describe(Fields<CanaryCounts>& field);

// Each host writes it while the cluster has a route.
struct IngressReport {
  static constexpr char kKeys[] = "/keelson/hosts/*/ingress";

  int64_t revision = 0;  // Of the newest route, certificate or setting that it has tried to apply.
  std::optional<std::string> error = {};
  std::map<std::string, CanaryCounts> canaries = {};
  std::set<std::string> refused = {};  // Routes whose port a container of this host has not opened.
  std::optional<Millis> error_since = {};  // An older agent reports none.
  // Why the installed program cannot take over from the replaced one, which keeps serving.
  std::optional<std::string> outdated = {};
  std::optional<Millis> outdated_since = {};
  // The ProbeIdOf each container that `refused` covers. An older agent reports none.
  std::optional<std::set<std::string>> probed = {};
};
void Describe(Fields<IngressReport>& field);

}  // namespace keelson::model
