// An application: the services, networks and volumes of one compose project.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/json_value.h"
#include "cluster/model/ids.h"
#include "cluster/model/origin.h"
#include "cluster/model/service_spec.h"

namespace keelson::model {

struct AddressPool {
  std::string subnet = {};
  std::string ip_range = {};
  std::string gateway = {};
  StringMap aux_addresses = {};
  Origin origin = {};
  friend bool operator==(const AddressPool&, const AddressPool&) = default;
};

struct IpamSpec {
  std::vector<AddressPool> config = {};
  Origin origin = {};
  friend bool operator==(const IpamSpec&, const IpamSpec&) = default;
};

struct NetworkSpec {
  bool external = false;
  bool internal = false;
  IpamSpec ipam = {};
  // An agent sets this in its local state, if an external network with a subnet is on another host.
  std::string host = {};
  Origin origin = {};
  friend bool operator==(const NetworkSpec&, const NetworkSpec&) = default;
};
void Describe(Fields<NetworkSpec>& field);

// Whether the compose file gives the network a subnet. Such a network exists on one host only.
bool HasSubnet(const NetworkSpec& network);

struct VolumeSpec {
  bool external = false;
  std::string driver = {};
  StringMap driver_opts = {};
  StringMap labels = {};
  bool ephemeral = false;  // Stored as "x-ephemeral": the data may be lost.
  Origin origin = {};
  friend bool operator==(const VolumeSpec&, const VolumeSpec&) = default;
};
void Describe(Fields<VolumeSpec>& field);

// Networks and volumes go by their real names: "shop_default".
using NetworkSpecs = std::map<std::string, NetworkSpec>;
using VolumeSpecs = std::map<std::string, VolumeSpec>;

struct ApplicationSpec {
  AppId name = {};
  NetworkSpecs networks = {};
  std::map<std::string, Shared<ServiceSpec>> services = {};
  VolumeSpecs volumes = {};
  Origin origin = {};
  friend bool operator==(const ApplicationSpec&, const ApplicationSpec&) = default;
};
void Describe(Fields<ApplicationSpec>& field);

// Reads the output of the compose loader.
absl::StatusOr<ApplicationSpec> ReadApplicationSpec(JsonValue json);
std::string ToJson(const ApplicationSpec& application);

// Whether both would be stored as the same bytes. Unlike ==, this also compares unknown fields.
bool IsSameDocument(const ApplicationSpec& a, const ApplicationSpec& b);

// The networks and volumes of `application` that `spec` uses.
NetworkSpecs NetworksOf(const ServiceSpec& spec, const ApplicationSpec& application);
VolumeSpecs VolumesOf(const ServiceSpec& spec, const ApplicationSpec& application);

}  // namespace keelson::model
