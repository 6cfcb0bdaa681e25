// What admins do with DNS zones, entry addresses and their account at a CA.
#pragma once

#include <string>
#include <vector>

#include "cluster/control/context.h"
#include "cluster/model/entry_health.h"

namespace keelson::control {

// REQUIRES, for the three that store a secret: the cluster's upgrade is finalized.

// Stores the zone, and waits until the scheduler leader has added and removed a test record.
// `secret` is the TSIG key, the API token, or the input of the command, which may be empty.
Future<Done> AddZone(const Context& context, std::string name, model::DnsZone zone,
                     std::string secret);
Future<Done> RemoveZone(const Context& context, std::string name);

// Refuses to replace a public one among the name's `present` addresses with only private ones.
absl::Status CheckNameStaysPublic(const model::ClusterView& view, const std::string& name,
                                  const model::EntryAddress& entry,
                                  const std::vector<std::string>& present);

// Stores the entry address, and yields its assignment once that is in effect.
Future<model::EntryAssignment> AddEntry(const Context& context, std::string name,
                                        model::EntryAddress entry, std::string secret);
Future<Done> RemoveEntry(const Context& context, std::string name);

// Both concern the present ACME server, and yield its URL. `key` is in base64url.
Future<std::string> BindAccount(const Context& context, std::string key_id, std::string key);
Future<std::string> UnbindAccount(const Context& context);

}  // namespace keelson::control
