// Parts of the table of keys that several keys have.
#pragma once

#include "cluster/compose/keys.h"
#include "cluster/compose/short_forms.h"

namespace keelson::compose {

using enum Form;

inline constexpr char kOnlyWindows[] = "it is for Windows";
inline constexpr char kNoRealTime[] = "hosts give no real-time share to containers";

// Commands that run inside a container: post_start, pre_stop, develop.watch.exec.
inline constexpr Key kHookKeys[] = {
    {"command", kWords},         {"user"}, {"privileged", kSwitch}, {"working_dir"},
    {"environment", kVariables},
};

inline constexpr Key kUlimitKeys[] = {{"soft", kInteger}, {"hard", kInteger}};

// How a service uses a config or a secret.
inline constexpr Key kFileUseKeys[] = {{"source"}, {"target"}, {"uid"}, {"gid"}, {"mode", kMode}};

inline constexpr Key kDeviceRequestKeys[] = {
    {"capabilities", kTexts}, {"count"}, {"device_ids", kTexts}, {"driver"}, {"options", kPairs},
};

inline constexpr Key kUlimits =
    Key{"ulimits", kNamed, kUlimitKeys}.Needs("soft|hard").Short(LongUlimit);

}  // namespace keelson::compose
