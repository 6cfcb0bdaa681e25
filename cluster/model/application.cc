#include "cluster/model/application.h"

#include <algorithm>
#include <utility>

#include "cluster/model/codec.h"

namespace keelson::model {

void Describe(Fields<AddressPool>& field) {
  field("subnet", &AddressPool::subnet);
  field("ip_range", &AddressPool::ip_range);
  field("gateway", &AddressPool::gateway);
  field("aux_addresses", &AddressPool::aux_addresses);
}

void Describe(Fields<IpamSpec>& field) { field("config", &IpamSpec::config); }

void Describe(Fields<NetworkSpec>& field) {
  field("external", &NetworkSpec::external);
  field("internal", &NetworkSpec::internal);
  field("ipam", &NetworkSpec::ipam);
  field("host", &NetworkSpec::host);
}

void Describe(Fields<VolumeSpec>& field) {
  field("external", &VolumeSpec::external);
  field("driver", &VolumeSpec::driver);
  field("driver_opts", &VolumeSpec::driver_opts);
  field("labels", &VolumeSpec::labels);
  field("x-ephemeral", &VolumeSpec::ephemeral, kLenient);
}

void Describe(Fields<ApplicationSpec>& field) {
  field("name", &ApplicationSpec::name);
  field("networks", &ApplicationSpec::networks);
  field("services", &ApplicationSpec::services, kRequired);
  field("volumes", &ApplicationSpec::volumes);
}

bool HasSubnet(const NetworkSpec& network) {
  return std::any_of(network.ipam.config.begin(), network.ipam.config.end(),
                     [](const AddressPool& pool) { return !pool.subnet.empty(); });
}

absl::StatusOr<ApplicationSpec> ReadApplicationSpec(JsonValue json) {
  return Decode<ApplicationSpec>(std::move(json));
}

std::string ToJson(const ApplicationSpec& application) { return EncodeText(application); }

bool IsSameDocument(const ApplicationSpec& a, const ApplicationSpec& b) {
  return Encode(a) == Encode(b);
}

NetworkSpecs NetworksOf(const ServiceSpec& spec, const ApplicationSpec& application) {
  NetworkSpecs used;
  for (const auto& [name, attachment] : spec.networks) {
    const auto found = application.networks.find(name);
    if (found != application.networks.end()) used.insert(*found);
  }
  return used;
}

VolumeSpecs VolumesOf(const ServiceSpec& spec, const ApplicationSpec& application) {
  VolumeSpecs used;
  for (const MountSpec& mount : spec.mounts) {
    if (mount.type != MountType::kVolume) continue;
    const auto found = application.volumes.find(mount.source);
    if (found != application.volumes.end()) used.insert(*found);
  }
  return used;
}

}  // namespace keelson::model
