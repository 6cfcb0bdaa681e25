#include "cluster/model/host_records.h"

#include <algorithm>

#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

struct StoredAvailability {
  bool cordoned = false;
  bool drained = false;
};

void Describe(Fields<StoredAvailability>& field) {
  field("cordoned", &StoredAvailability::cordoned);
  field("drained", &StoredAvailability::drained);
}

StoredAvailability StoreAvailability(const HostSettings& settings) {
  return {settings.availability != Availability::kActive,
          settings.availability == Availability::kDrained};
}

void LoadAvailability(StoredAvailability stored, HostSettings* settings) {
  if (stored.cordoned) settings->availability = Availability::kCordoned;
  if (stored.drained) settings->availability = Availability::kDrained;
}

}  // namespace

void Describe(Fields<EngineFacts>& field) {
  field("version", &EngineFacts::version, kAlways);
  field("os", &EngineFacts::os, kAlways);
  field("architecture", &EngineFacts::architecture, kAlways);
}

void Describe(Fields<HeldPort>& field) {
  field("port", &HeldPort::port, kRequired);
  field("protocol", &HeldPort::protocol, kAlways);
  field("holder", &HeldPort::holder);
}

void Describe(Fields<Condition>& field) {
  field("ok", &Condition::ok, kRequired);
  field("message", &Condition::message);
  field("since", &Condition::since, kAlways);
  field("lasting", &Condition::lasting);
}

void Describe(Fields<FailedPort>& field) {
  field("port", &FailedPort::port, kRequired);
  field("protocol", &FailedPort::protocol, kAlways);
  field("address", &FailedPort::address);
  field("error", &FailedPort::error);
  field("since", &FailedPort::since, kAlways);
}

void Describe(Fields<HostConditions>& field) {
  field("engine", &HostConditions::engine);
  field("network", &HostConditions::network);
  field("ports", &HostConditions::ports);
  field("disk", &HostConditions::disk);
  field("disk_reserve", &HostConditions::disk_reserve);
  field("dns", &HostConditions::dns);
  field("failed_ports", &HostConditions::failed_ports);
  field("peers", &HostConditions::peers);
  field("isolation", &HostConditions::isolation);
}

void Describe(Fields<HostInfo>& field) {
  field("address", &HostInfo::address, kRequired);
  field("port", &HostInfo::port, kAlways);
  field("subnet", &HostInfo::subnet, kAlways);
  field("cpus", &HostInfo::cpus, kAlways);
  field("memory", &HostInfo::memory, kAlways);
  field("version", &HostInfo::version);
  field("role", &HostInfo::role);
  field("clock_ahead_ms", &HostInfo::clock_ahead);
  field("engine", &HostInfo::engine);
  field("held_ports", &HostInfo::held_ports);
  field("volumes", &HostInfo::volumes);
  field("mtu", &HostInfo::mtu);
  field("vxlan_port", &HostInfo::vxlan_port);
  field("range", &HostInfo::range);
  field("occupied_subnets", &HostInfo::occupied_subnets);
  field("conditions", &HostInfo::conditions);
  field("probe_address", &HostInfo::probe_address);
  field("reporting_since", &HostInfo::reporting_since);
  field("unregistered_hosts", &HostInfo::unregistered_hosts);
  field("other_volumes", &HostInfo::other_volumes);
  field("volume_records", &HostInfo::volume_records);
  field("volume_options", &HostInfo::volume_options);
  field("features", &HostInfo::features);
}

void Describe(Fields<Taint>& field) {
  field("key", &Taint::key, kRequired);
  field("value", &Taint::value);
}

void Describe(Fields<HostSettings>& field) {
  field("labels", &HostSettings::labels, kAlways);
  field("taints", &HostSettings::taints);
  field.Inline(StoreAvailability, LoadAvailability);
}

bool HostInfo::HasVolume(const std::string& name) const {
  const auto has = [&name](const std::vector<std::string>& names) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  return has(volumes) || (other_volumes && has(*other_volumes));
}

std::string ToJson(const HostInfo& info) { return EncodeText(info); }
std::string ToJson(const HostSettings& settings) { return EncodeText(settings); }

absl::StatusOr<HostInfo> ReadHostInfo(std::string_view json) {
  return DecodeText<HostInfo>(json, KeepOrigin::kIfUnknown);
}

absl::StatusOr<HostSettings> ReadHostSettings(std::string_view json) {
  return DecodeText<HostSettings>(json, KeepOrigin::kIfUnknown);
}

}  // namespace keelson::model
