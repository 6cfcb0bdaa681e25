// A project as the application that a cluster runs: cluster/README.md, "An application".
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/compose/build_spec.h"
#include "cluster/compose/files.h"
#include "cluster/compose/project.h"
#include "cluster/model/application.h"

namespace keelson::compose {

inline constexpr uint64_t kLargestFile = uint64_t{8} << 20;
inline constexpr uint64_t kLargestApplication = uint64_t{64} << 20;  // all its files together

// A file that travels with the application, each content once.
struct ShippedFile {
  std::string sha256 = {};  // 64 hexadecimal digits; of what is encrypted, its name
  uint64_t size = 0;
  std::string path = {};  // where its bytes are; "": in `content`
  std::string content = {};
  bool secret = false;  // to be encrypted before it travels
};

// An image to be built first, on the caller's engine.
struct Build {
  std::string service = {};
  std::string image = {};  // the name that it gets
  BuildSpec spec = {};
};

// What became of a path beside the compose file, for people.
struct Mount {
  std::string service = {};
  std::string target = {};
  std::string path = {};  // as in the model: "./conf"
  std::string type = {};  // "file", "tree" or "data"
};

struct Package {
  model::ApplicationSpec application = {};
  std::vector<ShippedFile> files = {};
  std::vector<Build> builds = {};
  std::vector<Mount> mounts = {};
  std::vector<std::string> remarks = {};  // what its user should know, a line each
};

// InvalidArgument has all that keeps the project from running here, a line each.
absl::StatusOr<Package> Pack(const Project& project, Files& files);

}  // namespace keelson::compose
