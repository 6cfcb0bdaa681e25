// All that is mounted into containers, in the one form that applications have.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/compose/pack.h"
#include "cluster/compose/ship.h"

namespace keelson::compose {

// Decides for each path beside the compose files whether it is shipped as a file, shipped as a
// read-only tree, or data that stays on a host.
class Mounts {
 public:
  Mounts(const Project& project, Files& files, Package* package);

  // The `volumes` of a service: its volumes, tmpfs, configs and secrets. What is wrong is added to
  // `problems`. `spec` has the service's keys as Applied returns them.
  JsonValue Of(const std::string& service, const JsonValue& spec,
               std::vector<std::string>* problems);

  // The shipped files of all services that were asked for.
  std::vector<ShippedFile> TakeFiles() { return shipper_.Take(); }

 private:
  absl::StatusOr<JsonValue> Volume(const std::string& service, const JsonValue& volume);
  absl::StatusOr<JsonValue> Beside(const std::string& service, JsonValue volume);
  absl::Status ShipMissing(Mount* mount, JsonValue* volume);
  absl::Status ShipExisting(const Entry& entry, Mount* mount, JsonValue* volume);
  absl::StatusOr<JsonValue> FileOf(const char* section, const JsonValue& use,
                                   const std::string& user);
  void SetReader(const JsonValue& source, const std::string& user, JsonValue* mount);
  absl::StatusOr<std::string> Ship(const std::string& section, const std::string& name);

  const Project& project_;
  Files& files_;
  Package* const package_;
  Shipper shipper_;
  std::map<std::string, bool>
      written_;  // paths beside the files: whether a service may write there
};

}  // namespace keelson::compose
