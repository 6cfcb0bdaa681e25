// The agent's data directories and its ledger of volumes, as the server reaches them.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cluster/content/store.h"
#include "cluster/model/volume.h"

namespace keelson::api {

// Any thread. The functions block.
struct DataHandler {
  content::Store* store = nullptr;  // It outlives the server. Without it, data.proto is not served.
  // Makes this host's copy the valid one, unless the volume has a valid copy elsewhere. Returns
  // once the store knows that.
  std::function<absl::Status(const model::SlotId& owner, const model::DataMount& mount)> record =
      {};
  // Returns once the store knows that this host has a copy of the volume.
  std::function<absl::Status(const std::string& name)> report = {};
  // Returns the path of a host path's record, if this host has a copy of it.
  std::function<std::optional<std::string>(const std::string& name)> find_host_path = {};
  // Refuses a volume that the application's confinement forbids.
  std::function<absl::Status(const model::AppId& app, const model::DataMount& mount,
                             const model::VolumeSpec& spec)>
      check_confinement = {};
};

}  // namespace keelson::api
