// The table of keys: services.NAME.deploy.
#pragma once

#include "cluster/compose/keys_parts.h"

namespace keelson::compose {

inline constexpr Key kRollKeys[] = {
    {"parallelism", kInteger},
    {"delay", kTime},
    Key{"failure_action"}.OneOf("rollback|pause|continue"),
    {"monitor", kTime},
    {"max_failure_ratio", kNumber},
    Key{"order"}.OneOf("start-first|stop-first"),
};

inline constexpr Key kLimitKeys[] = {{"cpus", kNumber}, {"memory", kSize}, {"pids", kInteger}};

inline constexpr Key kDiscreteKeys[] = {{"kind"}, {"value", kInteger}};
inline constexpr Key kGenericKeys[] = {{"discrete_resource_spec", kMap, kDiscreteKeys}};

inline constexpr Key kReservationKeys[] = {
    {"cpus", kNumber},
    {"memory", kSize},
    Key{"generic_resources", kList, kGenericKeys}.Stored().NotApplied(
        "hosts do not count such resources; label the hosts and use a constraint"),
    Key{"devices", kList, kDeviceRequestKeys}.Needs("capabilities"),
};

inline constexpr Key kResourceKeys[] = {
    {"limits", kMap, kLimitKeys},
    {"reservations", kMap, kReservationKeys},
};

inline constexpr Key kRestartKeys[] = {
    Key{"condition"}.OneOf("none|on-failure|any"),
    {"delay", kTime},
    {"max_attempts", kInteger},
    {"window", kTime},
};

inline constexpr Key kPreferenceKeys[] = {{"spread"}};
inline constexpr Key kPlacementKeys[] = {
    {"constraints", kTexts},
    {"preferences", kList, kPreferenceKeys},
    {"max_replicas_per_node", kInteger},
};

inline constexpr Key kDeployKeys[] = {
    Key{"mode"}.OneOf("replicated|global|replicated-job|global-job"),
    Key{"endpoint_mode"}.OneOf("vip|dnsrr"),
    {"replicas", kInteger},
    Key{"labels", kPairs}.Stored().NotApplied(
        "only containers have labels; move them out of `deploy`"),
    {"update_config", kMap, kRollKeys},
    {"rollback_config", kMap, kRollKeys},
    {"resources", kMap, kResourceKeys},
    {"restart_policy", kMap, kRestartKeys},
    {"placement", kMap, kPlacementKeys},
};

}  // namespace keelson::compose
