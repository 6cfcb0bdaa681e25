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
  if (type.text == "volume" || type.text == "bind" || type.text == "tmpfs") return {};
  return {Verdict::Fate::kRefused, "only volume, bind and tmpfs can be mounted"};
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
    Key{"additional_contexts", kPairs}.NotApplied(kOnlyBuildKit),
    Key{"cache_to", kTexts}.NotApplied(kOnlyBuildKit),
    Key{"entitlements", kTexts}.NotApplied(kOnlyBuildKit),
    Key{"privileged", kSwitch}.NotApplied(kOnlyBuildKit),
    Key{"provenance"}.NotApplied(kOnlyBuildKit),
    Key{"sbom"}.NotApplied(kOnlyBuildKit),
    Key{"secrets", kList, kFileUseKeys}.Short(LongFileUse).NotApplied(kOnlyBuildKit),
    Key{"ssh", kVariables}.NotApplied(kOnlyBuildKit),
};

}  // namespace keelson::compose
