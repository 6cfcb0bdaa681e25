// One attempt to get a certificate. It stores its progress, so that another leader continues it.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "client/keelson/kv.h"
#include "cluster/ingress/name_probe.h"
#include "cluster/ingress/zones.h"
#include "cluster/model/ingress_records.h"

namespace keelson::ingress {

struct Attempt {
  std::string name = {};
  model::Certificate record = {};
  model::Issuer issuer = {};
  model::IngressSetting setting = {};  // As SettingForRenewal returns it.
  std::optional<model::Issuer> binding = {};
  bool is_served = false;  // The name has a certificate, which may be a wildcard.
  ProbedHosts hosts = {};
  Zones zones = {};
  std::function<model::Millis()> now = {};
  // Gets the CA's refusal of a new contact address, which does not fail the attempt.
  std::function<void(const absl::Status&)> on_refused_contact = {};
  // Fails if this agent no longer leads, or if a user has changed the record.
  std::function<absl::Status(const model::Certificate&)> save = {};
};

// All four block.
absl::Status Obtain(const client::Kv& kv, Attempt attempt);
// Stores the time of renewal that the CA suggests, if any. Returns when to ask again.
model::Millis FollowAdvice(const client::Kv& kv, Attempt attempt);
// Stores the error, delays the next attempt, and returns `status`.
absl::Status RecordFailure(Attempt attempt, const absl::Status& status);
absl::StatusOr<model::Issuer> NewIssuer(const client::Kv& kv, const std::string& name,
                                        model::Millis now);

}  // namespace keelson::ingress
