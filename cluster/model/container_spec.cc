#include "cluster/model/container_spec.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/view.h"
#include "cluster/model/codec.h"

namespace keelson::model {
namespace {

constexpr std::string_view kRestartModes[] = {"no", "always", "unless-stopped", "on-failure"};
constexpr std::string_view kServicePrefix = "service:";

}  // namespace

std::string_view Restart::mode_name() const { return kRestartModes[static_cast<size_t>(mode)]; }

std::string Restart::ToString() const {
  if (max_retries <= 0) return std::string(mode_name());
  return absl::StrCat(ToAbsl(mode_name()), ":", max_retries);
}

std::optional<Restart> Restart::Parse(std::string_view text) {
  if (text.empty()) return Restart();
  const size_t colon = text.find(':');
  for (size_t i = 0; i < std::size(kRestartModes); ++i) {
    if (kRestartModes[i] != text.substr(0, colon)) continue;
    Restart restart{.mode = static_cast<Mode>(i)};
    // A count that is too large for 64 bits sets no limit.
    if (colon != std::string_view::npos &&
        !absl::SimpleAtoi(ToAbsl(text.substr(colon + 1)), &restart.max_retries)) {
      restart.max_retries = 0;
    }
    return restart;
  }
  return std::nullopt;
}

std::string NamespaceMode::ToString() const {
  if (kind == Kind::kHost) return "host";
  return kind == Kind::kService ? absl::StrCat(ToAbsl(kServicePrefix), name) : name;
}

std::optional<NamespaceMode> NamespaceMode::Parse(std::string_view text) {
  if (text.empty()) return NamespaceMode();
  if (text == "host") return NamespaceMode{.kind = Kind::kHost};
  if (!text.starts_with(kServicePrefix)) return NamespaceMode{Kind::kOther, std::string(text)};
  return NamespaceMode{Kind::kService, std::string(text.substr(kServicePrefix.size()))};
}

std::string AddressList::ToString() const { return absl::StrJoin(addresses, ","); }

std::optional<AddressList> AddressList::Parse(std::string_view text) {
  return AddressList{absl::StrSplit(ToAbsl(text), ',')};
}

void Describe(Fields<Hook>& field) {
  field("command", &Hook::command);
  field("user", &Hook::user);
  field("privileged", &Hook::privileged);
  field("working_dir", &Hook::working_dir);
  field("environment", &Hook::environment);
}

void Describe(Fields<InitContainer>& field) {
  field("image", &InitContainer::image);
  field.Inline(&InitContainer::process);
  field("per_replica", &InitContainer::per_replica);
}

void Describe(Fields<ProcessSpec>& field) {
  field("command", &ProcessSpec::command);
  field("entrypoint", &ProcessSpec::entrypoint);
  field("environment", &ProcessSpec::environment);
  field("unset_environment", &ProcessSpec::unset_environment);
  field("user", &ProcessSpec::user);
  field("working_dir", &ProcessSpec::working_dir);
  field("tty", &ProcessSpec::tty);
  field("stdin_open", &ProcessSpec::stdin_open);
  field("stdin_once", &ProcessSpec::stdin_once);
  field("init", &ProcessSpec::init);
  field("stop_signal", &ProcessSpec::stop_signal);
  field("stop_grace_period", &ProcessSpec::stop_grace_period);
}

void Describe(Fields<HealthcheckSpec>& field) {
  field("test", &HealthcheckSpec::test);
  field("interval", &HealthcheckSpec::interval);
  field("timeout", &HealthcheckSpec::timeout);
  field("retries", &HealthcheckSpec::retries);
  field("start_period", &HealthcheckSpec::start_period);
  field("start_interval", &HealthcheckSpec::start_interval);
  field("disable", &HealthcheckSpec::disable);
}

void Describe(Fields<LoggingSpec>& field) {
  field("driver", &LoggingSpec::driver);
  field("options", &LoggingSpec::options);
}

void Describe(Fields<Device>& field) {
  field("source", &Device::source);
  field("target", &Device::target);
  field("permissions", &Device::permissions);
}

void Describe(Fields<SecuritySpec>& field) {
  field("cap_add", &SecuritySpec::cap_add);
  field("cap_drop", &SecuritySpec::cap_drop);
  field("security_opt", &SecuritySpec::security_opt);
  field("group_add", &SecuritySpec::group_add);
  field("privileged", &SecuritySpec::privileged);
  field("read_only", &SecuritySpec::read_only);
  field("devices", &SecuritySpec::devices);
  field("device_cgroup_rules", &SecuritySpec::device_cgroup_rules);
  field("sysctls", &SecuritySpec::sysctls);
  field("pid", &SecuritySpec::pid);
  field("ipc", &SecuritySpec::ipc);
  field("uts", &SecuritySpec::uts);
  field("userns_mode", &SecuritySpec::userns_mode);
  field("cgroup", &SecuritySpec::cgroup);
  field("cgroup_parent", &SecuritySpec::cgroup_parent);
  field("runtime", &SecuritySpec::runtime);
}

void Describe(Fields<Ulimit>& field) {
  field("soft", &Ulimit::soft);
  field("hard", &Ulimit::hard);
}

void Describe(Fields<BlockDevice>& field) {
  field("path", &BlockDevice::path);
  field("weight", &BlockDevice::weight);
  field("rate", &BlockDevice::rate);
}

void Describe(Fields<BlockIoSpec>& field) {
  field("weight", &BlockIoSpec::weight);
  field("weight_device", &BlockIoSpec::weight_device);
  field("device_read_bps", &BlockIoSpec::device_read_bps);
  field("device_write_bps", &BlockIoSpec::device_write_bps);
  field("device_read_iops", &BlockIoSpec::device_read_iops);
  field("device_write_iops", &BlockIoSpec::device_write_iops);
}

void Describe(Fields<LimitSpec>& field) {
  field("cpus", &LimitSpec::cpus);
  field("cpu_period", &LimitSpec::cpu_period);
  field("cpu_quota", &LimitSpec::cpu_quota);
  field("cpu_shares", &LimitSpec::cpu_shares);
  field("cpuset", &LimitSpec::cpuset);
  field("mem_limit", &LimitSpec::mem_limit);
  field("mem_reservation", &LimitSpec::mem_reservation);
  field("mem_swappiness", &LimitSpec::mem_swappiness);
  field("memswap_limit", &LimitSpec::memswap_limit);
  field("oom_kill_disable", &LimitSpec::oom_kill_disable);
  field("oom_score_adj", &LimitSpec::oom_score_adj);
  field("pids_limit", &LimitSpec::pids_limit);
  field("shm_size", &LimitSpec::shm_size);
  field("ulimits", &LimitSpec::ulimits);
  field("blkio_config", &LimitSpec::blkio_config);
}

void Describe(Fields<ResolverSpec>& field) {
  field("dns", &ResolverSpec::dns);
  field("dns_opt", &ResolverSpec::dns_opt);
  field("dns_search", &ResolverSpec::dns_search);
  field("extra_hosts", &ResolverSpec::extra_hosts);
}

void Describe(Fields<NetworkAttachment>& field) {
  field("aliases", &NetworkAttachment::aliases);
  field("ipv4_address", &NetworkAttachment::ipv4_address);
  field("mac_address", &NetworkAttachment::mac_address);
  field("interface_name", &NetworkAttachment::interface_name);
  field("gw_priority", &NetworkAttachment::gw_priority, kLenient);
}

}  // namespace keelson::model
