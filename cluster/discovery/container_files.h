// The rendered files of one container. A file that is mounted alone cannot be replaced atomically,
// so the container mounts their directory, and each target is a symbolic link into it.
// Any thread; every call blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/docker.h"
#include "cluster/model/discovery_spec.h"

namespace keelson::discovery {

// A file that was written before its container ran needs its check even if it stays the same.
enum class FileCheck { kIfChanged, kAlways };

// With a running `container`, the file is checked there, and its program is reloaded.
absl::Status WriteContainerFile(const engine::Docker& docker, const std::string& directory,
                                const model::TemplateSpec& spec, const std::string& content,
                                const std::optional<std::string>& container, FileCheck check);

absl::Status LinkContainerFiles(const engine::Docker& docker, const std::string& container,
                                const std::vector<model::TemplateSpec>& specs);

}  // namespace keelson::discovery
