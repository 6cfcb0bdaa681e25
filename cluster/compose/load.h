// Compose files to one project, as `docker compose` reads them.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/compose/files.h"
#include "cluster/compose/project.h"

namespace keelson::compose {

// What its user said. What is left out is looked for as Compose does: compose.yaml and its override
// file here or in a directory above, .env, and the variables COMPOSE_FILE, COMPOSE_PROFILES,
// COMPOSE_PROJECT_NAME, COMPOSE_ENV_FILES and COMPOSE_PATH_SEPARATOR.
struct Options {
  std::vector<std::string> files = {};      // later ones change earlier ones; "-": standard input
  std::vector<std::string> env_files = {};  // in place of .env
  std::vector<std::string> profiles = {};
  std::vector<std::string> services = {};  // asked for by name: they run whatever their profiles
  std::string project_name = {};
  std::string project_directory = {};

  std::string current_directory = {};  // absolute
  Variables variables = {};            // the environment

  // A project that is loaded without one of these steps is only fit for printing.
  bool interpolate = true;
  bool check_consistency = true;
  bool read_service_files = true;  // `env_file` and `label_file`
};

// InvalidArgument has all that is wrong with the files, a line each: "compose.yaml:12: ...".
// NotFound: there is no compose file.
absl::StatusOr<Project> Load(const Options& options, Files& files);

}  // namespace keelson::compose
