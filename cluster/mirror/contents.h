// The volumes in the file system of a mirror:
//
//   .keelson           tells an empty file system from one that cannot be listed
//   NAME/data/         what containers mount
//   NAME/volume.json   written last: the volume exists if this file does
//   NAME/delivered     of a project's directory; see cluster/content/store.h
//
// All functions block, and hang while the mirror's writes are suspended. Changes are durable.
#pragma once

#include <map>
#include <string>

#include "cluster/agent/disk.h"
#include "cluster/model/mount_spec.h"

namespace keelson::mirror {

// What another host needs to give the volume its name.
struct Content {
  model::DataKind kind = model::DataKind::kNamedVolume;
  std::map<std::string, std::string> labels = {};
};
using Contents = std::map<std::string, Content>;

std::string DataPath(const std::string& mount_point, const std::string& volume);

absl::StatusOr<Contents> ReadContents(agent::Disk& disk, const std::string& mount_point);
// Keeps the data of a volume that exists.
absl::Status AddContent(agent::Disk& disk, const std::string& mount_point,
                        const std::string& volume, const Content& content);
absl::Status RenameContent(agent::Disk& disk, const std::string& mount_point,
                           const std::string& from, const std::string& to);
absl::Status RemoveContent(agent::Disk& disk, const std::string& mount_point,
                           const std::string& volume);

}  // namespace keelson::mirror
