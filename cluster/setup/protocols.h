// The settings with which a new member serves the protocols of a running one.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::setup {

// `name` is that of a flag. kvd refuses a zookeeper-max-request-bytes above its max-request-bytes.
inline bool IsProtocolSetting(const std::string& name) {
  return name == "enable-v2" || name == "max-request-bytes" || name.find("zookeeper") != name.npos;
}

struct ProtocolSettings {
  std::string lines = {};                     // For kvd.yaml. Each one begins with a line break.
  std::optional<std::string> jaas_file = {};  // On the running member. `lines` do not name it.
  // These URLs have a further address of the running member, whose counterpart is unknown.
  std::vector<std::string> omitted_urls = {};
};

// `config` is the kvd.yaml of the member at the address `from`. The new member is at `to`.
absl::StatusOr<ProtocolSettings> ProtocolSettingsFrom(const std::string& config,
                                                      const std::string& from,
                                                      const std::string& to);

}  // namespace keelson::setup
