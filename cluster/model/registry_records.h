// The stored parts of the service registry. cluster/registry joins them with the endpoints.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/model/origin.h"
#include "cluster/model/record_tables.h"

namespace keelson::model {

// The name in HostInfo::features of an agent that knows these records and discovery_spec.h.
inline constexpr char kRegistryFeature[] = "registry";

// With permissions on, the templates of applications can read only these keys.
inline constexpr char kTemplateKeys[] = "/keelson/settings/_/config/";

struct HealthCheck {
  std::optional<std::string> http = {};  // The path to request. Without it, a connection is enough.
  int64_t interval = 5;                  // In seconds, as is the timeout.
  int64_t timeout = 2;
  friend bool operator==(const HealthCheck&, const HealthCheck&) = default;
};
void Describe(Fields<HealthCheck>& field);

// SERVICE/ID, written by the program itself. proto/keelson/registration.h has the rules.
struct Registration {
  static constexpr char kKeys[] = "/keelson/settings/_/services/";

  std::string address = {};
  int64_t port = 0;
  std::string protocol = "tcp";
  std::vector<std::string> tags = {};
  std::map<std::string, std::string> meta = {};
  std::optional<HealthCheck> check = {};
  int64_t order = 0;  // The store's revision at the first registration.

  absl::Status Validate(const RecordName& name) const;
  friend bool operator==(const Registration&, const Registration&) = default;
};
void Describe(Fields<Registration>& field);

// What the check of the registration requests, as a URL. REQUIRES: it has a check.
std::string CheckedUrlOf(const Registration& registration);

// SERVICE/ID, written by the scheduler leader.
struct CheckResult {
  static constexpr char kKeys[] = "/keelson/places/_/checks/";

  std::string url = {};  // The result is void if the registration has another one by now.
  std::optional<std::string> error = {};
};
void Describe(Fields<CheckResult>& field);

// One port of a container that Keelson did not start.
struct ContainerInstance {
  std::string service = {};
  std::string id = {};
  Registration registration = {};
  std::optional<std::string> problem = {};
  friend bool operator==(const ContainerInstance&, const ContainerInstance&) = default;
};
void Describe(Fields<ContainerInstance>& field);

// A running container that Keelson did not start, in a network of an application.
struct Guest {
  std::string container = {};  // Its name; empty while the engine starts it.
  std::string network = {};
  std::string address = {};
  std::vector<std::string> names = {};
  friend bool operator==(const Guest&, const Guest&) = default;
};
void Describe(Fields<Guest>& field);

// Each host writes it if it has any content.
struct ForeignReport {
  static constexpr char kKeys[] = "/keelson/hosts/*/foreign";

  std::vector<ContainerInstance> instances = {};
  std::vector<Guest> guests = {};
  std::vector<std::string> problems = {};  // Why containers with SERVICE_NAME are not registered.
  friend bool operator==(const ForeignReport&, const ForeignReport&) = default;
};
void Describe(Fields<ForeignReport>& field);

// One record, which admins write.
struct RegistrySetting {
  static constexpr char kKeys[] = "/keelson/settings/_/registry";

  // The prefixes of the exports in these layouts, without a final slash.
  std::optional<std::string> registrator = {};
  std::optional<std::string> skydns = {};
  // Every SERVICE_* variable becomes metadata. Such variables may hold secrets, so it is a choice.
  bool meta_variables = false;
  Origin origin = {};
};
void Describe(Fields<RegistrySetting>& field);

}  // namespace keelson::model
