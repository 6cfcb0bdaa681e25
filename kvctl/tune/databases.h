// Settings that fit PostgreSQL, MySQL and Redis to their share of a host.
#pragma once

#include <string>
#include <vector>

#include "cluster/compose/project.h"
#include "cluster/model/cluster_view.h"

namespace keelson::kvctl {

struct DatabaseTuning {
  struct Setting {
    std::string key;  // Of the service; "command" for one more argument.
    std::string value;
    std::string reason;
  };

  std::string service = {};
  std::string basis = {};  // The memory that the settings assume, and where that figure comes from.
  std::vector<std::string> command = {};  // As it was. Empty if no argument can be added.
  JsonValue written_command = {};         // The same as a text or a list, if it has variables.
  std::vector<Setting> settings = {};
  std::vector<std::string> remarks = {};
};

// Fails if a database has neither a reservation, nor a limit, nor a host.
absl::StatusOr<std::vector<DatabaseTuning>> TuneDatabases(const model::ApplicationSpec& application,
                                                          const model::ClusterView& view);

// Keeps the values of variables, such as passwords, out of the override file. `written` is the
// project without interpolation.
void KeepVariables(const compose::Project& written, std::vector<DatabaseTuning>* tunings);

// A compose file to merge over the project's, with each reason as a comment.
std::string OverrideFileOf(const std::vector<DatabaseTuning>& tunings);

}  // namespace keelson::kvctl
