// `kvd snapshot convert`: a backup for etcd, or a data directory for ZooKeeper.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"

namespace keelson::server {

struct ConvertRequest {
  std::string file;
  std::string out;
  std::map<std::string, std::string> flags;  // by their names without dashes
  std::function<void(const char* what, uint64_t done, uint64_t total)> progress;
};

// Returns the lines to print, without the last newline. InvalidArgument: the flags are wrong.
absl::StatusOr<std::string> ConvertSnapshot(const ConvertRequest& request);

}  // namespace keelson::server
