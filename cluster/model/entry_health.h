// What the records of DNS zones and entry addresses mean.
#pragma once

#include <optional>
#include <string>

#include "cluster/model/dns_records.h"
#include "cluster/model/route_health.h"

namespace keelson::model {

// The longest of the zones that has `name`.
std::optional<std::string> ZoneOf(const RecordTables::Table<DnsZone>& zones,
                                  const std::string& name);

// The test of the zone's present version, or null.
const DnsZoneTest* TestOfZone(const ClusterView& view, const std::string& zone);

// The assignment for the entry's present version, or null.
const EntryAssignment* AssignmentOf(const ClusterView& view, const std::string& entry);

// Why the host cannot hold the address, by its own report.
std::optional<std::string> EntryErrorOn(const ClusterView& view, const std::string& entry,
                                        const std::string& host);

// REQUIRES: the view has that EntryAddress.
std::optional<RouteProblem> ProblemOfEntry(const ClusterView& view, const std::string& entry);

}  // namespace keelson::model
