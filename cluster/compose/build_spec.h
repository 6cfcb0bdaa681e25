// The `build` section of a service. Fields have the names of their compose keys, and an empty
// string means that the key is not set.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/json_value.h"
#include "cluster/model/container_spec.h"

namespace keelson::compose {

struct BuildSpec {
  std::string context = {};  // An absolute path or a URL.
  std::string dockerfile = {};
  std::optional<std::string> dockerfile_inline = {};
  model::StringMap args = {};
  model::StringMap labels = {};
  model::StringList cache_from = {};
  bool no_cache = false;
  bool pull = false;
  std::string network = {};
  std::string target = {};
  std::optional<int64_t> shm_size = {};
  std::map<std::string, model::AddressList> extra_hosts = {};
  model::StringList tags = {};
  model::StringList platforms = {};
  std::map<std::string, model::Ulimit> ulimits = {};
};

// Reads the section in the long form that the loader produces.
absl::StatusOr<BuildSpec> ReadBuildSpec(JsonValue json);

}  // namespace keelson::compose
