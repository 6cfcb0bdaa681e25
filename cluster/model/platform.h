// Platforms of hosts and images, such as "linux/amd64" or "linux/arm/v7".
#pragma once

#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

// A host with this label also runs the listed architectures, through an emulator: "amd64,riscv64".
inline constexpr char kEmulatesLabel[] = "keelson.emulates";

// Returns the host's platform with the names that images use: "linux/amd64" for x86_64.
std::string PlatformOf(const EngineFacts& engine);

// Whether `host` runs programs for `platform`. A variant such as "v7" is not compared.
// REQUIRES: the host has reported its engine.
bool RunsPlatform(const HostView& host, const std::string& platform);

// The same for an image with these platforms. An empty list means that they are unknown.
bool RunsImage(const HostView& host, const StringList& platforms);

}  // namespace keelson::model
