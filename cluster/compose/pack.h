// A project as the application that a cluster runs: cluster/README.md, "An application".
#pragma once

#include <cstdint>
#include <optional>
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
inline constexpr size_t kMaxTreeEntries = 20'000;

// MountSpec::tree of a data directory whose files have not been read for the store.
inline constexpr char kUnreadTree[] = "unread";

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

// A mount of a path beside the compose file.
struct Mount {
  // Where the path lies if `volume` holds it.
  struct Place {
    std::string volume = {};
    std::string subpath = {};
    bool is_file = false;
  };

  std::string service = {};
  std::string target = {};
  std::string path = {};  // as in the model: "./conf"
  std::string type = {};  // "file", "tree" or "data"; a deployment may turn the first two into data
  std::string local = {};      // the absolute path
  std::string real_path = {};  // `path` without the links that lead to other parts of the project
  // If `path` has such a link: the volume that release 8a4b631 has used for the directory.
  std::optional<std::string> link_volume = {};
  bool exists = false;
  bool is_empty = false;  // It is missing, or has no files other than those like .gitkeep.
  bool is_writable = false;
  std::vector<Place> places = {};       // The path's own volume, and then those of its parents.
  std::vector<std::string> files = {};  // The SHA-256 of each file that is shipped for it.
};

struct Package {
  model::ApplicationSpec application = {};
  std::vector<ShippedFile> files = {};
  std::vector<Build> builds = {};
  std::vector<Mount> mounts = {};
  std::vector<std::string> remarks = {};  // what its user should know, a line each
  std::string name_of_directory = {};     // the name that the project has without -p and `name`
  // The application that has had the data of the project's directory, if the caller knows it.
  std::optional<std::string> former_name = {};
  // As in model::DesiredState, from x-copies and x-size.
  std::optional<int64_t> copies = {};
  std::optional<int64_t> mirror_bytes = {};
};

// InvalidArgument has all that keeps the project from running here, a line each.
absl::StatusOr<Package> Pack(const Project& project, Files& files);

// Fails only for the mistakes that Pack finds in Keelson's own keys.
absl::Status CheckExtensions(const Project& project, Files& files);

}  // namespace keelson::compose
