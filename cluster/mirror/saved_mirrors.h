// DATA-DIR/mirrors.json. The agent writes it, and the fence handler reads it.
#pragma once

#include <map>
#include <string>

#include "cluster/agent/disk.h"
#include "cluster/mirror/arbiter.h"

namespace keelson::mirror {

// The name of a DRBD resource is this prefix and the name of its mirror.
inline constexpr char kResourcePrefix[] = "keelson-";

struct SavedMirrors {
  std::string host = {};
  std::map<std::string, model::SavedMirror> mirrors = {};
};

std::string SavedMirrorsPath(const std::string& data_directory);
std::string ToJson(const SavedMirrors& saved);
// NotFound if the host has never had a mirror.
absl::StatusOr<SavedMirrors> LoadMirrors(const agent::Disk& disk,
                                         const std::string& data_directory);

// The work of DRBD's fence handler: Fence, repeated for 20 s while the store does not respond.
// `client` and `disk` outlive the future.
client::Future<client::Done> HandleFence(const client::Client& client, const agent::Disk& disk,
                                         std::string data_directory, std::string resource,
                                         model::Millis now);

}  // namespace keelson::mirror
