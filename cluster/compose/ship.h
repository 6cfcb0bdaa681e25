// Files that travel with an application, by their content.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/json_value.h"
#include "cluster/compose/files.h"
#include "cluster/compose/pack.h"

namespace keelson::compose {

// Permissions that do not depend on who checked the files out: what one person alone may read stays
// so, and what can be run does.
uint32_t PlainMode(const Entry& entry);

enum class Secrecy { kOpen, kSecret };

// A directory that was added.
struct ShippedTree {
  // The SHA-256 of two manifests. The first has plain modes and no owners, for older agents.
  std::string plain = {};
  std::string owned = {};
  std::vector<std::string> files = {};  // including the manifests
};

// Errors name the file. They are ResourceExhausted if the store's limits are exceeded.
class Shipper {
 public:
  // `directory` is the project's: people see paths from there.
  Shipper(std::string directory, Files& files) : directory_(std::move(directory)), files_(files) {}

  // Each returns the SHA-256 of what was added, in hexadecimal.
  absl::StatusOr<std::string> AddFile(const std::string& path, Secrecy secrecy = Secrecy::kOpen);
  absl::StatusOr<std::string> AddContent(std::string content, Secrecy secrecy = Secrecy::kOpen);
  // Adds all that is in a directory, or nothing if it fails.
  absl::StatusOr<ShippedTree> AddTree(const std::string& path);

  // What was added, each content once; twice if it is a secret and something else, too.
  std::vector<ShippedFile> Take();

 private:
  struct Manifests {
    JsonValue plain = JsonValue::Array();
    JsonValue owned = JsonValue::Array();
    std::vector<std::string> files = {};
  };

  absl::Status AddEntries(const std::string& path, const std::string& name, int depth,
                          Manifests* manifests);
  absl::StatusOr<std::string> Add(ShippedFile file, const std::string& bytes,
                                  const std::string& name);
  std::string NameOf(const std::string& path) const;

  const std::string directory_;
  Files& files_;
  std::map<std::pair<std::string, bool>, ShippedFile> shipped_;  // by SHA-256 and secrecy
  uint64_t size_ = 0;
};

}  // namespace keelson::compose
