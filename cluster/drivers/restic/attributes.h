// Finds the extended attributes that a restore has lost. restic exits with 0 if the file system
// does not support an attribute, and before 0.17.1 also if it refuses one for any other reason.
//
// Only the attributes of applications count: user.*, trusted.*, capabilities and POSIX ACLs. The
// others, such as the labels of SELinux, belong to a host or to a kind of file system.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "cluster/drivers/restic/command.h"

namespace keelson::restic {

// The tag with the number of attributes in a snapshot, unless that is 0 or d3e5289 has made it.
inline constexpr char kAttributesTag[] = "attributes";

struct TreeSurvey {
  int64_t attributes = 0;
  int64_t binary_links = 0;  // Symbolic links whose target is not UTF-8.
};
TreeSurvey SurveyTree(std::string tree);

struct RestoredSnapshot {
  std::function<absl::Status(const Command&)> run;
  std::string id;
  std::string directory;
};

// restic lists no attributes, so this reads the whole snapshot again if the restored files do not
// have `counted` attributes. That number is no proof of a loss: files can change during a backup.
absl::Status CheckAllAttributes(const RestoredSnapshot& restored, int64_t counted);

// Checks one file and its directories.
absl::Status CheckAttributesAlong(const RestoredSnapshot& restored, const std::string& path);

}  // namespace keelson::restic
