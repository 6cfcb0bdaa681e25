#include "cluster/model/confinement.h"

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "cluster/model/codec.h"
#include "cluster/model/job_records.h"

namespace keelson::model {
namespace {

// The stored keys of a service that need no exception if ExceptionFinder accepts their values.
// A key that ServiceSpec gains is refused until it is listed here.
constexpr char kConfinedKeys[] =
    "all_keys canary cap_add cap_drop cgroup command container_name cpu_period cpu_quota "
    "cpu_shares cpus cpuset create_only depends_on deploy dns dns_opt dns_search domainname "
    "entrypoint environment expose extra_hosts group_add healthcheck hostname image "
    "image_platforms init ipc labels listing logging mem_limit mem_reservation mem_swappiness "
    "memswap_limit neighbours network_mode networks oom_kill_disable oom_score_adj pid pids_limit "
    "pinned platform ports post_start pre_start pre_stop pull_policy read_only registry_links "
    "restart routes schedule security_opt shm_size stdin_once stdin_open stop_grace_period "
    "stop_signal swarm sysctls templates tty ulimits underscore_names unset_environment user "
    "volumes "
    "volumes_from working_dir x-ephemeral x-exclusive x-priority x-proxy-protocol x-single-host";

constexpr char kExceptionKeys[] =
    "annotations blkio_config cgroup cgroup_parent device_cgroup_rules devices driver driver_opts "
    "gpus host-ports ipam mac_address oom_kill_disable oom_score_adj privileged propagation "
    "runtime selinux subpaths userns_mode uts volumes_from x-placement x-priority x-tolerations";
// An exception for one of these keys may name a single value.
constexpr char kExceptionKeysWithValue[] =
    "cap_add ipc labels logging network_mode pid security_opt sysctls volume";

// Every container has these unless it drops them.
constexpr char kDefaultCapabilities[] =
    "AUDIT_WRITE CHOWN DAC_OVERRIDE FOWNER FSETID KILL MKNOD NET_BIND_SERVICE NET_RAW SETFCAP "
    "SETGID SETPCAP SETUID SYS_CHROOT";

// Each concerns only the container's own network namespace.
constexpr char kHarmlessSysctls[] =
    "net.core.somaxconn net.ipv4.ip_local_port_range net.ipv4.ip_unprivileged_port_start "
    "net.ipv4.ping_group_range net.ipv4.tcp_keepalive_intvl net.ipv4.tcp_keepalive_probes "
    "net.ipv4.tcp_keepalive_time net.ipv4.tcp_syncookies";

bool IsWordOf(absl::string_view words, absl::string_view word) {
  return absl::c_linear_search(absl::StrSplit(words, ' '), word);
}

bool IsPlainFileName(const std::string& name) {
  return !name.empty() && name != "." && name != ".." && !absl::StrContains(name, '/') &&
         !absl::StrContains(name, '\0');
}

// Collects the exceptions that containers need and that the confinement lacks.
class ExceptionFinder {
 public:
  explicit ExceptionFinder(const Confinement& confinement, std::set<std::string> trial_paths = {})
      : confinement_(confinement), trial_paths_(std::move(trial_paths)) {}

  Exceptions Find(const Job& container) && {
    const ServiceSpec& spec = *container.spec;
    const JsonValue stored = Encode(spec, Style::kKnownOnly);
    for (const auto& [key, value] : stored.members) {
      if (!IsWordOf(kConfinedKeys, key)) Need(key);
    }
    CheckPrivileges(spec);
    CheckNamespaces(spec);
    CheckEffectsOnOthers(spec);
    for (const MountSpec& mount : spec.mounts) CheckMount(mount);
    for (const TemplateSpec& file : spec.templates) CheckFileName(file.name);
    // The engine would route the subnet on the host.
    for (const auto& [name, network] : container.networks) {
      if (HasSubnet(network)) Need("ipam");
    }
    // The options of the local driver can mount any path or device.
    for (const auto& [name, volume] : container.volumes) {
      CheckVolumeName(name);
      CheckLabels(volume.labels);
      if (!volume.driver.empty() && volume.driver != "local") Need("driver");
      if (!volume.driver_opts.empty()) Need("driver_opts");
    }
    return std::move(missing_);
  }

 private:
  void Need(const std::string& key) {
    if (!confinement_.allow.contains(key)) missing_.insert(key);
  }
  void Need(const std::string& key, absl::string_view value) {
    if (!confinement_.allow.contains(key)) Need(absl::StrCat(key, "=", value));
  }

  void CheckPrivileges(const ServiceSpec& spec) {
    for (const std::string& written : spec.security.cap_add) {
      const std::string name(absl::StripPrefix(absl::AsciiStrToUpper(written), "CAP_"));
      if (!IsWordOf(kDefaultCapabilities, name)) Need("cap_add", name);
    }
    for (const std::string& option : spec.security.security_opt) {
      if (option != "no-new-privileges" && option != "no-new-privileges:true" &&
          option != "no-new-privileges=true")
        Need("security_opt", option.substr(0, option.find_first_of(":=")));
    }
    for (const auto& [name, value] : spec.security.sysctls) {
      if (!IsWordOf(kHarmlessSysctls, name)) Need("sysctls", name);
    }
    const auto is_privileged = [](const Hook& hook) { return hook.privileged; };
    if (absl::c_any_of(spec.post_start, is_privileged) ||
        absl::c_any_of(spec.pre_stop, is_privileged) ||
        absl::c_any_of(spec.pre_start,
                       [](const InitContainer& step) { return step.process.privileged; }))
      Need("privileged");
    if (!spec.deploy.resources.reservations.devices.empty()) Need("gpus");
    // Other drivers connect to any address or socket as the engine.
    const std::string driver = spec.logging ? spec.logging->driver : "";
    if (!driver.empty() && driver != "json-file" && driver != "local" && driver != "none")
      Need("logging", driver);
    CheckLabels(spec.labels);
  }

  // Agents trust their own labels.
  void CheckLabels(const StringMap& labels) {
    for (const auto& [name, value] : labels) {
      if (name.starts_with("keelson.") && name != kScheduleLabel) Need("labels", name);
    }
  }

  void CheckNamespaces(const ServiceSpec& spec) {
    const auto check = [this](const std::string& key, const NamespaceMode& mode) {
      constexpr std::string_view kOwn[] = {"", "bridge", "none", "private", "shareable"};
      const std::string text = mode.ToString();
      if (mode.kind != NamespaceMode::Kind::kService && !absl::c_linear_search(kOwn, text))
        Need(key, text);
    };
    check("network_mode", spec.network_mode);
    check("pid", spec.security.pid);
    check("ipc", spec.security.ipc);
    if (!spec.security.cgroup.empty() && spec.security.cgroup != "private") Need("cgroup");
    for (const std::string& source : spec.volumes_from) {
      if (source.starts_with("container:")) Need("volumes_from");
    }
  }

  void CheckEffectsOnOthers(const ServiceSpec& spec) {
    constexpr int64_t kUsualPriority = 50;
    if (spec.priority > kUsualPriority) Need("x-priority");
    if (spec.limits.oom_score_adj.value_or(0) < 0) Need("oom_score_adj");
    if (spec.limits.oom_kill_disable.value_or(false)) Need("oom_kill_disable");
    if (absl::c_any_of(spec.ports, IsHostPort)) Need("host-ports");
    for (const auto& [name, attachment] : spec.networks) {
      if (!attachment.mac_address.empty()) Need("mac_address");
    }
    const auto is_foreign = [this](const std::string& name) {
      return absl::StrContains(name, '/') && !name.starts_with(confinement_.app.str() + "/");
    };
    if (absl::c_any_of(spec.neighbours.with, is_foreign) ||
        absl::c_any_of(spec.neighbours.apart, is_foreign))
      Need("x-placement");
  }

  void CheckMount(const MountSpec& mount) {
    if (!mount.bind.propagation.empty() && !mount.bind.propagation.ends_with("private"))
      Need("propagation");
    // A container could replace that part by a link, which the engine would follow.
    if (mount.content && !mount.content->subpath.empty()) Need("subpaths");
    // The agent fills such a directory by path, while a container could place links in it.
    if (mount.type == MountType::kData && !mount.content && !mount.tree.empty()) Need("subpaths");
    if (mount.content && mount.type != MountType::kData) Need("privileged");
    switch (mount.type) {
      case MountType::kBind:
        return CheckHostPath(mount);
      case MountType::kVolume:
        if (!mount.source.empty()) CheckVolumeName(mount.source);
        return;
      case MountType::kData:
        return CheckVolumeName(mount.source);
      case MountType::kFile:
      case MountType::kTree:
        if (!mount.owned_tree.empty()) CheckFileName(mount.owned_tree);
        return CheckFileName(mount.source);
      case MountType::kImage:
      case MountType::kTmpfs:
        return;
    }
  }

  // An exception does not cover the paths below its own, since those may be links.
  void CheckHostPath(const MountSpec& mount) {
    const std::string path(mount.source == "/" ? "/" : WithoutTrailingSlash(mount.source));
    for (const std::string& restored : trial_paths_) {
      if (path == restored) return;
      if (IsAtOrBelow(path, restored)) return Need("subpaths");
    }
    if (!path.starts_with('/') || absl::StrContains(path, ':')) return Need("privileged");
    if (!mount.bind.selinux.empty()) Need("selinux");
    if (mount.read_only && (path == "/etc/localtime" || path == "/etc/timezone")) return;
    if (!confinement_.allow.contains(path)) Need(mount.read_only ? path + ":ro" : path);
  }

  void CheckVolumeName(const std::string& name) {
    CheckFileName(name);
    if (!name.starts_with(confinement_.app.str() + "_")) Need("volume", name);
  }

  // The name becomes a part of a path on the host. No compose file leads to another form.
  void CheckFileName(const std::string& name) {
    if (!IsPlainFileName(name)) Need("privileged");
  }

  const Confinement& confinement_;
  const std::set<std::string> trial_paths_;
  Exceptions missing_;
};

std::optional<std::string> BreachText(const Confinement& confinement, const std::string& subject,
                                      const Exceptions& missing) {
  if (missing.empty()) return std::nullopt;
  std::string hint;
  for (const std::string& path : missing) {
    if (confinement.allow.contains(path + ":ro"))
      absl::StrAppend(&hint, "; it may mount ", path, " with `:ro`");
  }
  return absl::StrCat(
      confinement.app.str(), " is confined, so ", subject, " may not use ",
      absl::StrJoin(missing, ", "),
      "; remove that, or let an admin add --allow to `kvctl role grant-app --confined`", hint);
}

Job ContainerOfService(const Shared<ServiceSpec>& spec, const ApplicationSpec& application) {
  return {spec, NetworksOf(*spec, application), VolumesOf(*spec, application)};
}

}  // namespace

absl::Status Confinement::Validate(const RecordName& name) const {
  return name.name == app.str() ? absl::OkStatus()
                                : absl::DataLossError("app does not match the key");
}

void Describe(Fields<Confinement>& field) {
  field("app", &Confinement::app, kRequired);
  field("allow", &Confinement::allow);
}

void Describe(Fields<TrialPaths>& field) { field("paths", &TrialPaths::paths); }

bool IsException(const std::string& text) {
  if (text.starts_with('/')) {
    const absl::string_view path = absl::StripSuffix(text, ":ro");
    return !absl::StrContains(path, ':') && (path == "/" || path.back() != '/');
  }
  return IsWordOf(kExceptionKeys, text) ||
         IsWordOf(kExceptionKeysWithValue, text.substr(0, text.find('=')));
}

Exceptions MissingExceptions(const Confinement& confinement, const ApplicationSpec& application) {
  Exceptions missing;
  for (const auto& [name, spec] : application.services)
    missing.merge(ExceptionFinder(confinement).Find(ContainerOfService(spec, application)));
  return missing;
}

std::optional<std::string> BreachOf(const RecordTables& records, const AppId& app,
                                    const ApplicationSpec& application) {
  const Confinement* const confinement = records.Find<Confinement>({app.str()});
  if (confinement == nullptr) return std::nullopt;
  for (const auto& [name, spec] : application.services) {
    const Exceptions missing =
        ExceptionFinder(*confinement).Find(ContainerOfService(spec, application));
    if (!missing.empty()) return BreachText(*confinement, name, missing);
  }
  return std::nullopt;
}

std::optional<std::string> BreachOf(const RecordTables& records, const ServiceId& service,
                                    const Job& container) {
  const Confinement* const confinement = records.Find<Confinement>({service.app.str()});
  if (confinement == nullptr) return std::nullopt;
  std::set<std::string> restored;
  for (const auto& [key, trial] : records.Of<TrialPaths>()) {
    if (key.name == service.app.str()) restored.insert(trial.paths.begin(), trial.paths.end());
  }
  return BreachText(*confinement, service.name,
                    ExceptionFinder(*confinement, std::move(restored)).Find(container));
}

std::optional<std::string> BreachOf(const RecordTables& records, const AppId& app,
                                    const DataMount& mount, const VolumeSpec& volume) {
  Job container;
  // The path in the record of a directory says where on the host it is used in place.
  if (mount.kind == DataKind::kHostPath ||
      (mount.kind == DataKind::kProjectDirectory && !mount.path.empty())) {
    container.spec = ServiceSpec{.mounts = {{.type = MountType::kBind, .source = mount.path}}};
  } else {
    // The name of an anonymous volume has an underscore for each hyphen of the application's name.
    const bool is_own = mount.kind == DataKind::kAnonymousVolume &&
                        mount.name.starts_with(absl::StrReplaceAll(app.str(), {{"-", "_"}}) + "_");
    container.volumes[is_own ? app.str() + mount.name.substr(app.str().size()) : mount.name] =
        volume;
  }
  return BreachOf(records, {app, mount.name}, container);
}

bool AllowsForeignVolume(const Confinement& confinement, const std::string& volume) {
  return confinement.allow.contains("volume") || confinement.allow.contains("volume=" + volume);
}

}  // namespace keelson::model
