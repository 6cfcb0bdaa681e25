// A confined application gets no access to its hosts (docs/security/sharing.md). Schedulers and
// agents enforce these rules, and kvctl applies them early to explain a refusal.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "cluster/model/app_records.h"
#include "cluster/model/record_tables.h"
#include "cluster/model/volume.h"

namespace keelson::model {

// In HostInfo::features.
inline constexpr char kConfinementFeature[] = "confinement";

// An exception is a compose key, KEY=VALUE, or a host path with an optional ":ro".
using Exceptions = std::set<std::string>;

// By application. Only admins write it.
struct Confinement {
  static constexpr char kKeys[] = "/keelson/settings/_/confined/";

  AppId app = {};
  Exceptions allow = {};

  std::set<AppId> apps() const { return {app}; }
  absl::Status Validate(const RecordName& name) const;
};
void Describe(Fields<Confinement>& field);

// By application, on a lease: the directories with restored data that its jobs may mount during a
// restore or a drill. The scheduler leader writes it.
struct TrialPaths {
  static constexpr char kKeys[] = "/keelson/allocations/*/trials/";

  std::set<std::string> paths = {};
};
void Describe(Fields<TrialPaths>& field);

bool IsException(const std::string& text);

// The exceptions that the application needs beyond those of `confinement`.
Exceptions MissingExceptions(const Confinement& confinement, const ApplicationSpec& application);

// These return why the confinement of the application forbids the spec, if it has one that does.
std::optional<std::string> BreachOf(const RecordTables& records, const AppId& app,
                                    const ApplicationSpec& application);
std::optional<std::string> BreachOf(const RecordTables& records, const ServiceId& service,
                                    const Job& container);
std::optional<std::string> BreachOf(const RecordTables& records, const AppId& app,
                                    const DataMount& mount, const VolumeSpec& volume);

// Whether an exception lets the application mount the volume although it has not created it.
bool AllowsForeignVolume(const Confinement& confinement, const std::string& volume);

}  // namespace keelson::model
