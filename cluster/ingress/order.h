// One attempt to get a certificate. It stores its progress, so that another leader continues it.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "client/keelson/kv.h"
#include "cluster/model/ingress_records.h"

namespace keelson::ingress {

struct Attempt {
  std::string name = {};
  model::Certificate record = {};
  model::Issuer issuer = {};
  model::IngressSetting setting = {};
  std::set<std::string> lost_addresses = {};  // Of lost hosts, which may still be in the DNS.
  // The addresses of live hosts, by their public ones.
  std::map<std::string, std::string> private_addresses = {};
  std::function<model::Millis()> now = {};
  // Fails if this agent no longer leads, or if a user has changed the record.
  std::function<absl::Status(const model::Certificate&)> save = {};
};

// All three block.
absl::Status Obtain(const client::Kv& kv, Attempt attempt);
// Stores the error, delays the next attempt, and returns `status`.
absl::Status RecordFailure(Attempt attempt, const absl::Status& status);
absl::StatusOr<model::Issuer> NewIssuer(const client::Kv& kv, const std::string& name,
                                        model::Millis now);

}  // namespace keelson::ingress
