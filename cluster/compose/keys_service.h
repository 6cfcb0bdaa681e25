// The table of keys: services.NAME.
#pragma once

#include "cluster/compose/key_rules.h"
#include "cluster/compose/keys_deploy.h"
#include "cluster/compose/keys_extensions.h"
#include "cluster/compose/keys_mounts.h"

namespace keelson::compose {

inline constexpr Key kRateKeys[] = {{"path"}, {"rate", kSize}};
inline constexpr Key kWeightKeys[] = {{"path"}, {"weight", kInteger}};
inline constexpr Key kBlockIoKeys[] = {
    {"weight", kInteger},
    {"weight_device", kList, kWeightKeys},
    {"device_read_bps", kList, kRateKeys},
    {"device_read_iops", kList, kRateKeys},
    {"device_write_bps", kList, kRateKeys},
    {"device_write_iops", kList, kRateKeys},
};

inline constexpr Key kCredentialKeys[] = {{"config"}, {"file"}, {"registry"}};

inline constexpr Key kDependencyKeys[] = {
    Key{"condition"}.OneOf("service_started|service_healthy|service_completed_successfully"),
    {"restart", kSwitch},
    {"required", kSwitch},
};

inline constexpr Key kWatchKeys[] = {
    {"path", kPath},
    Key{"action"}.OneOf("rebuild|sync|restart|sync+restart|sync+exec"),
    {"target"},
    {"ignore", kTexts},
    {"include", kTexts},
    {"initial_sync", kSwitch},
    {"exec", kMap, kHookKeys},
};
inline constexpr Key kDevelopKeys[] = {Key{"watch", kList, kWatchKeys}.Needs("path|action")};

inline constexpr Key kDeviceKeys[] = {{"source"}, {"target"}, {"permissions"}};
inline constexpr Key kEnvFileKeys[] = {{"path", kPath}, {"required", kSwitch}, {"format"}};
inline constexpr Key kExtendsKeys[] = {{"service"}, {"file", kPath}};

inline constexpr Key kHealthKeys[] = {
    {"test", kTest},         {"interval", kTime},       {"timeout", kTime},   {"retries", kInteger},
    {"start_period", kTime}, {"start_interval", kTime}, {"disable", kSwitch},
};

inline constexpr Key kLoggingKeys[] = {{"driver"}, {"options", kPairs}};
inline constexpr Key kModelUseKeys[] = {{"endpoint_var"}, {"model_var"}};
inline constexpr Key kProviderKeys[] = {{"type"}, {"options", kAny}};

inline constexpr Key kInitKeys[] = {
    {"image"},
    {"command", kWords},
    {"user"},
    {"privileged", kSwitch},
    {"working_dir"},
    {"environment", kVariables},
    {"per_replica", kSwitch},
};

inline constexpr char kOneInterface[] = "all networks without a subnet share one interface";

inline constexpr Key kNetworkUseKeys[] = {
    {"aliases", kTexts},
    {"ipv4_address"},
    Key{"ipv6_address"}.Stored().NotApplied("containers have only IPv4 addresses"),
    {"mac_address"},
    Key{"priority", kInteger}.Stored().NotApplied(kOneInterface),
    Key{"gw_priority", kInteger}.Stored().NotApplied(
        "it orders the lookup of names, but chooses no gateway"),
    {"interface_name"},
    Key{"link_local_ips", kTexts}.NotApplied("containers get no such addresses"),
    Key{"driver_opts", kPairs}.NotApplied(kOwnNetwork),
};

inline constexpr Key kPortKeys[] = {
    {"name"},
    {"target", kInteger},
    {"published"},
    {"host_ip"},
    {"protocol"},
    {"app_protocol"},
    Key{"mode"}.OneOf("host|ingress"),
};

inline constexpr Key kServiceKeys[] = {
    {"annotations", kPairs},
    {"attach", kSwitch},
    {"blkio_config", kMap, kBlockIoKeys},
    Key{"build", kMap, kBuildKeys}.Short(LongBuild).ArrangedBy(ArrangeBuild),
    {"cap_add", kTexts},
    {"cap_drop", kTexts},
    Key{"cgroup"}.OneOf("host|private"),
    {"cgroup_parent"},
    {"command", kWords},
    Key{"configs", kList, kFileUseKeys}.Needs("source").Short(LongFileUse).SameBy(ConfigIdentity),
    {"container_name"},
    Key{"cpu_count", kInteger}.NotApplied(kOnlyWindows),
    Key{"cpu_percent", kNumber}.NotApplied(kOnlyWindows),
    {"cpu_period", kInteger},
    {"cpu_quota", kInteger},
    Key{"cpu_rt_period"}.NotApplied(kNoRealTime),
    Key{"cpu_rt_runtime"}.NotApplied(kNoRealTime),
    {"cpu_shares", kInteger},
    {"cpus", kNumber},
    {"cpuset"},
    Key{"credential_spec", kMap, kCredentialKeys}.NotApplied(kOnlyWindows),
    Key{"depends_on", kNamed, kDependencyKeys}.Needs("condition").Short(LongDependency).ByNames(),
    {"deploy", kMap, kDeployKeys},
    Key{"develop", kMap, kDevelopKeys}.NotApplied("nothing watches the sources; run `up` again"),
    {"device_cgroup_rules", kTexts},
    Key{"devices", kList, kDeviceKeys}.Needs("source").Short(LongDevice).SameBy(TargetIdentity),
    {"dns", kTexts},
    {"dns_opt", kTexts},
    {"dns_search", kTexts},
    {"domainname"},
    {"entrypoint", kWords},
    Key{"env_file", kList, kEnvFileKeys}.Needs("path").Short(LongEnvFile).SameBy(PathIdentity),
    {"environment", kVariables},
    {"expose", kTexts},
    Key{"extends", kMap, kExtendsKeys}.Needs("service").Short(LongExtends),
    Key{"external_links", kTexts}.NotApplied(
        "let both services join one `external` network, or use `x-external-links`"),
    {"extra_hosts", kHosts},
    Key{"gpus", kList, kDeviceRequestKeys}.Short(LongGpus),
    {"group_add", kTexts},
    {"healthcheck", kMap, kHealthKeys},
    {"hostname"},
    {"image"},
    {"init", kSwitch},
    {"ipc"},
    Key{"isolation"}.NotApplied(kOnlyWindows),
    {"label_file", kPaths},
    {"labels", kPairs},
    {"links", kTexts},
    Key{"logging", kMap, kLoggingKeys}.ReplacedIf(HasAnotherDriver),
    {"mac_address"},
    {"mem_limit", kSize},
    {"mem_reservation", kSize},
    {"mem_swappiness", kInteger},
    {"memswap_limit", kSize},
    Key{"models", kNamed, kModelUseKeys}.ByNames().NotApplied("no language models are served here"),
    {"network_mode"},
    Key{"networks", kNamed, kNetworkUseKeys}.ByNames(),
    {"oom_kill_disable", kSwitch},
    {"oom_score_adj", kInteger},
    {"pid"},
    {"pids_limit", kInteger},
    {"platform"},
    Key{"ports", kList, kPortKeys}.Needs("target").Short(LongPort).SameBy(PortIdentity),
    Key{"post_start", kList, kHookKeys}.Needs("command"),
    {"pre_start", kList, kInitKeys},
    Key{"pre_stop", kList, kHookKeys}.Needs("command"),
    {"privileged", kSwitch},
    {"profiles", kTexts},
    Key{"provider", kMap, kProviderKeys}.Needs("type").NotApplied(
        "Keelson runs no plugins of Compose"),
    Key{"pull_policy"}.JudgedBy(JudgePullPolicy),
    Key{"pull_refresh_after", kTime}.NotApplied("images are looked up at each `up`"),
    {"read_only", kSwitch},
    Key{"restart"}.JudgedBy(JudgeRestart),
    {"runtime"},
    {"scale", kInteger},
    Key{"secrets", kList, kFileUseKeys}.Needs("source").Short(LongFileUse).SameBy(SecretIdentity),
    {"security_opt", kTexts},
    {"shm_size", kSize},
    {"stdin_open", kSwitch},
    {"stop_grace_period", kTime},
    {"stop_signal"},
    Key{"storage_opt", kPairs}.NotApplied("it depends on how a host's engine keeps images"),
    {"sysctls", kPairs},
    Key{"tmpfs", kTexts}.SameBy(TmpfsIdentity),
    {"tty", kSwitch},
    kUlimits,
    Key{"use_api_socket", kSwitch}.NotApplied("mount /var/run/docker.sock instead"),
    {"user"},
    {"userns_mode"},
    {"uts"},
    Key{"volumes", kList, kMountKeys}
        .Needs("type|target")
        .Short(LongVolume)
        .SameBy(TargetIdentity)
        .ArrangedBy(ArrangeMount),
    {"volumes_from", kTexts},
    Key{"x-copies", kAny}.JudgedBy(JudgeMisplacedCopies),
    Key{"x-size", kAny}.JudgedBy(JudgeMisplacedCopies),
    kCanaryKey,
    kRoutesKey,
    kScheduleKey,
    kListingKey,
    Key{"x-external-links", kAny}.Or(kText).Repeated().Help(
        "Gives a service of the registry a short name."),
    Key{"x-link-variables", kSwitch}.Help("Sets Docker's old environment variables for links."),
    kNeighboursKey,
    Key{"x-create-only", kSwitch}.Help("Creates the container without starting it."),
    kEphemeralKey,
    Key{"x-exclusive", kSwitch}.Help(
        "Prevents a replacement from running while the old container may still run."),
    Key{"x-priority", kInteger}.Between(0, 100).Help(
        "Lets the service preempt less important ones."),
    Key{"x-proxy-protocol", kSwitch}.Help(
        "Sends the PROXY protocol's header through published ports."),
    Key{"x-single-host", kSwitch}.Help(
        "With false, stops the service from keeping its application on one host."),
    Key{"x-tolerations", kTexts}.Help("Allows the service on hosts with these taints."),
    {"working_dir"},
};

}  // namespace keelson::compose
