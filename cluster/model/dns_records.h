// The records of DNS zones and entry addresses. cluster/ingress/DNS.md describes the protocol.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "cluster/model/ids.h"
#include "cluster/model/origin.h"

namespace keelson::model {

// The name in HostInfo::features of an agent that knows these records, external account binding,
// and that a certificate stays with its CA.
inline constexpr char kDnsFeature[] = "dns";

// By the zone's name. Admins write it. Its credentials are in the Issuer `kDnsPrefix + name`.
struct DnsZone {
  static constexpr char kKeys[] = "/keelson/settings/_/dns-zones/";
  enum class Provider { kRfc2136, kCloudflare, kCommand };

  Provider provider = Provider::kRfc2136;
  std::string server = {};     // kRfc2136: a name or an address. kCloudflare: the URL of the API.
  int64_t port = 53;           // kRfc2136
  std::string key_name = {};   // kRfc2136
  std::string algorithm = {};  // kRfc2136
  std::string command = {};    // kCommand
  Origin origin = {};
};
std::span<const std::string_view> NamesOf(DnsZone::Provider);
void Describe(Fields<DnsZone>& field);

// By the zone's name. The scheduler leader tests each new version of a zone once.
struct DnsZoneTest {
  static constexpr char kKeys[] = "/keelson/places/_/dns-zones/";

  std::optional<std::string> error = {};
};
void Describe(Fields<DnsZoneTest>& field);

// By a domain name for kDns, and otherwise by an IPv4 address. Admins write it. The credentials of
// a command are in the Issuer `kEntryPrefix + name`.
struct EntryAddress {
  static constexpr char kKeys[] = "/keelson/settings/_/entries/";
  enum class Method { kDns, kArp, kCommand };

  Method method = Method::kDns;
  std::string command = {};
  std::set<std::string> hosts = {};  // The hosts that may serve it. Empty means all.
  Origin origin = {};
};
std::span<const std::string_view> NamesOf(EntryAddress::Method);
void Describe(Fields<EntryAddress>& field);

// By the name of the EntryAddress. The scheduler leader writes it before it calls a provider.
struct EntryAssignment {
  static constexpr char kKeys[] = "/keelson/places/_/entries/";

  // By host: its public address, or else its own. Never empty, and one host unless kDns.
  std::map<std::string, std::string> hosts = {};
  bool applied = false;                   // The provider has accepted `hosts`.
  std::optional<std::string> error = {};  // Of the last call of the provider.
  friend bool operator==(const EntryAssignment&, const EntryAssignment&) = default;
};
void Describe(Fields<EntryAssignment>& field);

// Each host writes it while the cluster has an entry address that moves.
struct EntryReport {
  static constexpr char kKeys[] = "/keelson/hosts/*/entries";

  std::set<std::string> held = {};
  std::map<std::string, std::string> errors = {};  // By address: why this host cannot hold it.
};
void Describe(Fields<EntryReport>& field);

}  // namespace keelson::model
