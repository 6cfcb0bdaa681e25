// The `build` section of a service. Fields have the names of their compose keys, and an empty
// string means that the key is not set.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/json_value.h"
#include "cluster/compose/project.h"
#include "cluster/model/container_spec.h"

namespace keelson::compose {

// A secret that a Dockerfile mounts. It never leaves the user's machine.
struct BuildSecret {
  std::string id = {};
  std::optional<std::string> file = {};  // An absolute path.
  std::string content = {};              // Of a secret from the environment.
  friend bool operator==(const BuildSecret&, const BuildSecret&) = default;
};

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
  // Absolute paths or URLs, by name. A `service:` context has become "docker-image://IMAGE".
  model::StringMap additional_contexts = {};
  model::StringMap ssh = {};  // Absolute paths by id; empty for the user's SSH agent.
  std::vector<BuildSecret> secrets = {};
  model::StringList cache_to = {};
  model::StringList no_cache_filter = {};
  model::StringList entitlements = {};
  bool privileged = false;
  std::string provenance = {};  // "true", "false" or options.
  std::string sbom = {};

  model::StringList context_services = {};  // Their images must be built first.
  std::string service_platform = {};        // The service's `platform`.

  friend bool operator==(const BuildSpec&, const BuildSpec&) = default;
};

// Reads the section of `service`, in the form that Applied returns, and resolves what it refers to.
// An error begins with the key below `build`.
absl::StatusOr<BuildSpec> ReadBuildSpec(const Project& project, const std::string& service,
                                        const JsonValue& section);

}  // namespace keelson::compose
