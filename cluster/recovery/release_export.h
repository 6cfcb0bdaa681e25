// A release as a directory, which a backup includes:
//
//   release.json                the release, as the store has it
//   files/SHA256                shipped files, configs, and the manifests of directories
//   secrets/NAME, NAME.key      a sealed secret, and its key, which only the recovery file opens
//   images/HEX.tar              an image that no registry has, as `docker save` writes it
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/keelson/kv.h"
#include "cluster/api/host_client.h"
#include "cluster/model/ids.h"

namespace keelson::recovery {

struct ReleaseExport {
  model::AppId app = {};
  int64_t release = 0;
  std::string target = {};
  std::string directory = {};
};

// For a manager. Blocks on the store, on other agents and on the disk.
absl::Status ExportRelease(const client::Kv& kv, api::HostClient& agents,
                           const ReleaseExport& request);

// "images/HEX.tar", or nothing for an image that a registry has.
std::optional<std::string> ImageFileOf(const std::string& image);

}  // namespace keelson::recovery
