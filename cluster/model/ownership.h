// What applications can share, and the records that say who owns it (docs/security/sharing.md).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "cluster/model/application.h"
#include "cluster/model/record_tables.h"

namespace keelson::model {

// "network/shop_default"
struct ResourceId {
  enum class Kind { kVolume, kNetwork, kDomain, kService };
  Kind kind = Kind::kVolume;
  std::string name = {};

  std::string kind_name() const;
  std::string ToString() const;
  static std::optional<ResourceId> Parse(std::string_view text);
  friend auto operator<=>(const ResourceId&, const ResourceId&) = default;
};
using ResourceIds = std::set<ResourceId>;

// The name of a service in the registry.
std::string ListedNameOf(const ServiceId& service, const ServiceSpec& spec);

// Only volumes and networks: a job has no routes, and is not in the registry.
ResourceIds ResourcesOfJob(const ServiceSpec& spec);
ResourceIds ResourcesOf(const ServiceId& service, const ServiceSpec& spec);
ResourceIds ResourcesOf(const AppId& app, const ApplicationSpec& application);

// By application: the resources that the scheduler has granted. Deployers cannot write it.
struct Claims {
  static constexpr char kKeys[] = "/keelson/places/_/claims/";

  AppId app = {};
  ResourceIds owns = {};
  ResourceIds uses = {};  // Those of other applications.
  // The record names of its shares, for the users who cannot read its prefix.
  std::set<std::string> shares = {};
  Origin origin = {};

  bool Has(const ResourceId& id) const { return owns.contains(id) || uses.contains(id); }
  std::set<AppId> apps() const { return {app}; }
  absl::Status Validate(const RecordName& name) const;
  friend bool operator==(const Claims&, const Claims&) = default;
};
void Describe(Fields<Claims>& field);

// The owner's consent. It lies below the owner's prefix, so only the owner's deployers can give it.
struct Share {
  static constexpr char kKeys[] = "/keelson/apps/*/shares/";
  static constexpr char kAllApps[] = "*";

  AppId owner = {};
  ResourceId resource = {};
  AppId app = {};         // Or kAllApps.
  bool existing = false;  // The scheduler has found this use, for example at an upgrade.

  RecordName record_name() const;
  std::set<AppId> apps() const { return {owner}; }
  absl::Status Validate(const RecordName& name) const;
};
void Describe(Fields<Share>& field);

// Exists once the uses of an earlier version have their claims. Until then, nothing is refused.
struct OwnershipState {
  static constexpr char kKeys[] = "/keelson/places/_/ownership/state";

  Millis since = 0;
  // These exceeded a limit at that time, and keep higher ones (app_limits.h).
  std::set<AppId> large = {};
};
void Describe(Fields<OwnershipState>& field);

// Whether the scheduler lets `app` use the resource now.
bool IsGranted(const RecordTables& records, const AppId& app, const ResourceId& resource);

}  // namespace keelson::model
