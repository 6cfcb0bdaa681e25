#include "cluster/drivers/engine/host_config.h"

#include <cmath>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace keelson::engine {
namespace {

using model::MountType;
using model::ServiceSpec;
using Objects = std::vector<BodyWriter>;

std::string NamespaceOf(const model::NamespaceMode& mode, const ContainerOptions& options) {
  if (mode.kind != model::NamespaceMode::Kind::kService) return mode.ToString();
  return "container:" + options.namespace_owner;
}

void AddSecurity(const model::SecuritySpec& security, const ContainerOptions& options,
                 BodyWriter& host) {
  Objects devices;
  for (const model::Device& device : security.devices) {
    devices.push_back(BodyWriter()
                          .Set("PathOnHost", device.source)
                          .Set("PathInContainer", device.target.value_or(device.source))
                          .Set("CgroupPermissions", device.permissions));
  }
  host.Add("CapAdd", security.cap_add)
      .Add("CapDrop", security.cap_drop)
      .Add("CgroupParent", security.cgroup_parent)
      .Add("CgroupnsMode", security.cgroup)
      .Add("DeviceCgroupRules", security.device_cgroup_rules)
      .Add("Devices", devices)
      .Add("GroupAdd", security.group_add)
      .Add("IpcMode", NamespaceOf(security.ipc, options))
      .Add("PidMode", NamespaceOf(security.pid, options))
      .Add("Privileged", security.privileged)
      .Add("ReadonlyRootfs", security.read_only)
      .Add("Runtime", security.runtime)
      .Add("SecurityOpt", security.security_opt)
      .Add("Sysctls", security.sysctls)
      .Add("UsernsMode", security.userns_mode)
      .Add("UTSMode", security.uts);
}

BodyWriter DeviceRequestOf(const model::DeviceRequest& request) {
  constexpr int64_t kAllDevices = -1;
  int64_t count = 0;
  if (!absl::SimpleAtoi(request.count, &count)) {
    count = request.count.empty() && !request.device_ids.empty() ? 0 : kAllDevices;
  }
  return BodyWriter()
      .Add("Driver", request.driver)
      .Add("Count", count)
      .Add("DeviceIDs", request.device_ids)
      .Set("Capabilities", std::vector<model::StringList>{request.capabilities})
      .Add("Options", request.options);
}

Objects DeviceRequestsOf(const ServiceSpec& spec) {
  Objects requests;
  for (const model::DeviceRequest& request : spec.deploy.resources.reservations.devices) {
    if (spec.all_keys) requests.push_back(DeviceRequestOf(request));
  }
  for (model::DeviceRequest request : spec.gpus) {
    request.capabilities.emplace_back("gpu");
    requests.push_back(DeviceRequestOf(request));
  }
  return requests;
}

// A positive value below `deploy.resources` takes precedence over the key beside `image`.
std::optional<int64_t> Prefer(std::optional<int64_t> deploy, std::optional<int64_t> plain) {
  return deploy.value_or(0) > 0 ? deploy : plain;
}

void AddLimits(const ServiceSpec& spec, BodyWriter& host) {
  const model::LimitSpec& limits = spec.limits;
  const model::ResourceSpec& deploy = spec.deploy.resources;
  const double cpus = deploy.limits.cpus.value_or(limits.cpus.value_or(0));
  Objects ulimits;
  for (const auto& [name, limit] : limits.ulimits) {
    ulimits.push_back(
        BodyWriter().Set("Name", name).Set("Soft", limit.soft).Set("Hard", limit.hard));
  }
  host.Add("CpuPeriod", limits.cpu_period)
      .Add("CpuQuota", limits.cpu_quota)
      .Add("CpuShares", limits.cpu_shares)
      .Add("CpusetCpus", limits.cpuset)
      .Add("Memory", Prefer(deploy.limits.memory, limits.mem_limit))
      .Add("MemoryReservation", Prefer(deploy.reservations.memory, limits.mem_reservation))
      .Add("MemorySwap", limits.memswap_limit)
      .Add("MemorySwappiness", limits.mem_swappiness)
      .Add("OomKillDisable", limits.oom_kill_disable)
      .Add("OomScoreAdj", limits.oom_score_adj)
      .Add("PidsLimit", Prefer(deploy.limits.pids, limits.pids_limit))
      .Add("ShmSize", limits.shm_size)
      .Add("NanoCpus", cpus > 0 ? static_cast<int64_t>(std::llround(cpus * 1e9)) : 0)
      .Add("Ulimits", ulimits);
}

Objects BlockDevices(const std::vector<model::BlockDevice>& devices, const char* field,
                     int64_t model::BlockDevice::*value) {
  Objects objects;
  for (const model::BlockDevice& device : devices) {
    objects.push_back(BodyWriter().Set("Path", device.path).Set(field, device.*value));
  }
  return objects;
}

void AddBlockIo(const model::BlockIoSpec& blkio, BodyWriter& host) {
  const auto rates = [](const std::vector<model::BlockDevice>& devices) {
    return BlockDevices(devices, "Rate", &model::BlockDevice::rate);
  };
  if (blkio.weight > 0) host.Set("BlkioWeight", blkio.weight);
  host.Add("BlkioWeightDevice",
           BlockDevices(blkio.weight_device, "Weight", &model::BlockDevice::weight))
      .Add("BlkioDeviceReadBps", rates(blkio.device_read_bps))
      .Add("BlkioDeviceWriteBps", rates(blkio.device_write_bps))
      .Add("BlkioDeviceReadIOps", rates(blkio.device_read_iops))
      .Add("BlkioDeviceWriteIOps", rates(blkio.device_write_iops));
}

// The port proxy serves the cluster's ports, so the engine binds only host ports and forwards.
std::map<std::string, Objects> PortBindings(const ServiceSpec& spec,
                                            const ContainerOptions& options) {
  std::map<std::string, Objects> bindings;
  for (const model::PortSpec& port : spec.ports) {
    BodyWriter binding;
    if (model::IsHostPort(port)) {
      binding.Set("HostIp", port.host_ip)
          .Set("HostPort", port.published ? port.published->ToString() : "");
    } else if (options.forward_address && model::PublishedOf(port)) {
      binding.Set("HostIp", *options.forward_address).Set("HostPort", "");
    } else {
      continue;
    }
    bindings[model::TargetOf(port).ToString()].push_back(binding);
  }
  return bindings;
}

// Returns the bind mount by which the engine mounts a path of the project.
model::MountSpec AsBind(model::MountSpec mount, const ContainerOptions& options) {
  const bool shipped = mount.type == MountType::kFile || mount.type == MountType::kTree;
  if (!shipped && mount.type != MountType::kData) return mount;
  const auto path = options.paths.find(mount.target);
  if (path != options.paths.end()) mount.source = path->second;
  mount.type = MountType::kBind;
  mount.read_only |= shipped;
  // Containers with the same file share one copy, which a private label would take from the others.
  mount.bind.selinux = shipped && !mount.relabel.empty() ? "z" : mount.relabel;
  return mount;
}

BodyWriter MountOf(const model::MountSpec& mount) {
  BodyWriter body;
  if (mount.type == MountType::kVolume) {
    return body.Set("Type", "volume")
        .Set("Source", mount.source)
        .Set("Target", mount.target)
        .Add("ReadOnly", mount.read_only)
        .Add("VolumeOptions",
             BodyWriter().Add("NoCopy", mount.volume.nocopy).Add("Subpath", mount.volume.subpath));
  }
  if (mount.type == MountType::kImage) {
    return body.Set("Type", "image")
        .Set("Source", mount.source)
        .Set("Target", mount.target)
        .Add("ReadOnly", mount.read_only)
        .Add("ImageOptions", BodyWriter().Add("Subpath", mount.image.subpath));
  }
  return body.Set("Type", "bind")
      .Set("Source", mount.source)
      .Set("Target", mount.target)
      .Add("ReadOnly", mount.read_only)
      .Add("BindOptions", BodyWriter().Add("Propagation", mount.bind.propagation));
}

// Only the older form of a bind mount can ask for an SELinux label.
std::string LabelledBindOf(const model::MountSpec& mount) {
  return absl::StrCat(mount.source, ":", mount.target, mount.read_only ? ":ro," : ":rw,",
                      mount.bind.selinux, mount.bind.propagation.empty() ? "" : ",",
                      mount.bind.propagation);
}

void AddMounts(const ServiceSpec& spec, const ContainerOptions& options, BodyWriter& host) {
  Objects mounts;
  model::StringMap tmpfs;
  model::StringList binds;
  for (const model::MountSpec& written : spec.mounts) {
    const model::MountSpec mount = AsBind(written, options);
    if (mount.type == MountType::kTmpfs) {
      tmpfs[mount.target] = mount.options;
    } else if (mount.type == MountType::kBind && !mount.bind.selinux.empty()) {
      binds.push_back(LabelledBindOf(mount));
    } else {
      mounts.push_back(MountOf(mount));
    }
  }
  if (options.resolv_conf) {
    const model::MountSpec resolv_conf{.type = MountType::kBind,
                                       .source = *options.resolv_conf,
                                       .target = "/etc/resolv.conf",
                                       .read_only = spec.security.read_only};
    mounts.push_back(MountOf(resolv_conf));
  }
  host.Add("Mounts", mounts)
      .Add("Binds", binds)
      .Add("Tmpfs", tmpfs)
      .Add("VolumesFrom", options.volumes_from);
}

void AddNetwork(const ServiceSpec& spec, const ContainerOptions& options, BodyWriter& host) {
  const model::ResolverSpec& resolver = spec.resolver;
  const bool own_stack = HasOwnNetworkStack(spec);
  model::StringList extra_hosts;
  for (const auto& [name, list] : resolver.extra_hosts) {
    for (const std::string& address : list.addresses) {
      extra_hosts.push_back(absl::StrCat(name, ":", address));
    }
  }
  host.Set("NetworkMode",
           own_stack ? options.endpoint.network : NamespaceOf(spec.network_mode, options))
      .Add("Dns",
           own_stack && options.nameserver ? model::StringList{*options.nameserver} : resolver.dns)
      .Add("DnsOptions", resolver.dns_opt)
      .Add("DnsSearch", resolver.dns_search)
      .Add("ExtraHosts", extra_hosts);
}

// The engine restarts a container that exits; the scheduler replaces one whose host is lost.
BodyWriter RestartPolicyOf(const ServiceSpec& spec, const ContainerOptions& options) {
  const bool by_agent = options.fencing_token || HasTimedRestarts(spec);
  const model::Restart restart = by_agent ? model::Restart() : model::RestartOf(spec);
  BodyWriter policy;
  policy.Set("Name", std::string(restart.mode_name()));
  if (restart.max_retries > 0) policy.Set("MaximumRetryCount", restart.max_retries);
  return policy;
}

// Docker's default lets the files of json-file grow without a limit.
BodyWriter LogConfigOf(const ServiceSpec& spec, const ContainerOptions& options) {
  BodyWriter log;
  if (spec.logging)
    return log.Set("Type", spec.logging->driver).Add("Config", spec.logging->options);
  if (options.log_driver != "json-file") return log;
  return log.Set("Type", "json-file")
      .Set("Config", BodyWriter().Set("max-size", "10m").Set("max-file", "3"));
}

}  // namespace

BodyWriter HostConfigOf(const ServiceSpec& spec, const ContainerOptions& options) {
  BodyWriter host;
  host.Add("Init", spec.process.init).Add("PortBindings", PortBindings(spec, options));
  if (spec.all_keys) host.Add("Annotations", spec.annotations);
  host.Add("DeviceRequests", DeviceRequestsOf(spec));
  AddSecurity(spec.security, options, host);
  AddMounts(spec, options, host);
  AddLimits(spec, host);
  AddBlockIo(spec.limits.blkio_config, host);
  AddNetwork(spec, options, host);
  return host.Set("RestartPolicy", RestartPolicyOf(spec, options))
      .Add("LogConfig", LogConfigOf(spec, options));
}

}  // namespace keelson::engine
