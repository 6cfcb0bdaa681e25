// What an agent remembers about images, saved in images.json.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "cluster/model/origin.h"

namespace keelson::agent {

struct ImageRecord {
  std::string id = {};     // empty while the image is being fetched
  bool owned = false;      // the agent fetched the image, and so may remove it
  int64_t kept_until = 0;  // it stays until then even if unused; milliseconds since 1970
  model::Origin origin = {};
};

// By the name under which the image was requested.
using ImageRecords = std::map<std::string, ImageRecord>;

std::string ToJson(const ImageRecords& records);
absl::StatusOr<ImageRecords> ReadImageRecords(std::string_view json);

}  // namespace keelson::agent
