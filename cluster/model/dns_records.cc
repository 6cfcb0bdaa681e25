#include "cluster/model/dns_records.h"

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(DnsZone::Provider) {
  static constexpr std::string_view kNames[] = {"rfc2136", "cloudflare", "command"};
  return kNames;
}

void Describe(Fields<DnsZone>& field) {
  field("provider", &DnsZone::provider, kRequired);
  field("server", &DnsZone::server);
  field("port", &DnsZone::port);
  field("key_name", &DnsZone::key_name);
  field("algorithm", &DnsZone::algorithm);
  field("command", &DnsZone::command);
}

void Describe(Fields<DnsZoneTest>& field) { field("error", &DnsZoneTest::error); }

std::span<const std::string_view> NamesOf(EntryAddress::Method) {
  static constexpr std::string_view kNames[] = {"dns", "arp", "command"};
  return kNames;
}

void Describe(Fields<EntryAddress>& field) {
  field("method", &EntryAddress::method, kRequired);
  field("command", &EntryAddress::command);
  field("hosts", &EntryAddress::hosts);
}

void Describe(Fields<EntryAssignment>& field) {
  field("hosts", &EntryAssignment::hosts, kRequired);
  field("applied", &EntryAssignment::applied);
  field("error", &EntryAssignment::error);
}

void Describe(Fields<EntryReport>& field) {
  field("held", &EntryReport::held);
  field("errors", &EntryReport::errors);
}

}  // namespace keelson::model
