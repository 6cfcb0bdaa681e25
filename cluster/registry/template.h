// A Mustache template over keys and the registry (docs/applications/templates.md).
#pragma once

#include <string>
#include <vector>

#include "cluster/registry/catalog.h"
#include "cluster/registry/watched_keys.h"

namespace keelson::registry {

struct Template {
  static constexpr size_t kMaxBytes = 64 << 10;

  // InvalidArgument names the line.
  static absl::StatusOr<Template> Parse(std::string text);

  // FailedPrecondition names a key that is missing, or whose value would break out of its line.
  absl::StatusOr<std::string> Render(const Values& values, const Catalog& catalog) const;

  // Agents render with their own permissions, so the template of an application must not read the
  // cluster's records.
  absl::Status CheckForApplication() const;

  std::string text;
  std::vector<client::KeyRange> ranges = {};  // The keys that it reads.
  bool uses_registry = false;
};

}  // namespace keelson::registry
