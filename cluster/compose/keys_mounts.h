// The table of keys: services.NAME.volumes and NAME.build.
#pragma once

#include "cluster/compose/keys_parts.h"

namespace keelson::compose {

inline constexpr Key kBindKeys[] = {
    Key{"propagation"}.OneOf("private|rprivate|shared|rshared|slave|rslave"),
    {"create_host_path", kSwitch},
    Key{"recursive"}
        .OneOf("enabled|disabled|writable|readonly")
        .Stored()
        .NotApplied("the engine's default applies to mounts below the path"),
    Key{"selinux"}.OneOf("z|Z"),
};
inline constexpr Key kVolumeUseKeys[] = {
    Key{"labels", kPairs}.Stored().NotApplied("set the labels below `volumes:` at the top level"),
    {"nocopy", kSwitch},
    {"subpath"}};
inline constexpr Key kTmpfsKeys[] = {{"size", kSize}, {"mode", kMode}};
inline constexpr Key kImageMountKeys[] = {{"subpath"}};

inline Verdict JudgeMountType(const Node& type) {
  if (type.text == "volume" || type.text == "bind" || type.text == "tmpfs" || type.text == "image")
    return {};
  return {Verdict::Fate::kRefused, "only volume, bind, tmpfs and image can be mounted"};
}

inline constexpr Key kMountKeys[] = {
    Key{"type"}.OneOf("volume|bind|tmpfs|cluster|npipe|image").JudgedBy(JudgeMountType),
    {"source"},
    {"target"},
    {"read_only", kSwitch},
    Key{"consistency"}.NotApplied("it has an effect on Docker Desktop only"),
    {"bind", kMap, kBindKeys},
    {"volume", kMap, kVolumeUseKeys},
    {"tmpfs", kMap, kTmpfsKeys},
    {"image", kMap, kImageMountKeys},
};

inline constexpr char kSetInDockerfile[] = "set it in the Dockerfile's `RUN --mount=type=secret`";
inline constexpr Key kBuildSecretKeys[] = {
    {"source"},
    {"target"},
    Key{"uid"}.NotApplied(kSetInDockerfile),
    Key{"gid"}.NotApplied(kSetInDockerfile),
    Key{"mode", kMode}.NotApplied(kSetInDockerfile),
};

inline constexpr Key kBuildKeys[] = {
    {"context", kContext},
    {"dockerfile"},
    {"dockerfile_inline"},
    {"args", kVariables},
    {"labels", kPairs},
    {"cache_from", kTexts},
    {"no_cache", kSwitch},
    {"pull", kSwitch},
    {"network"},
    {"target"},
    {"shm_size", kSize},
    {"extra_hosts", kHosts},
    {"tags", kTexts},
    {"platforms", kTexts},
    kUlimits,
    Key{"isolation"}.NotApplied(kOnlyWindows),
    {"additional_contexts", kPairs},
    {"cache_to", kTexts},
    {"no_cache_filter", kTexts},
    {"entitlements", kTexts},
    {"privileged", kSwitch},
    {"provenance"},
    {"sbom"},
    Key{"secrets", kList, kBuildSecretKeys}
        .Needs("source")
        .Short(LongFileUse)
        .SameBy(SecretIdentity),
    {"ssh", kPairs},
};

}  // namespace keelson::compose
