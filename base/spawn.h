// Starts a program. subprocess.h also waits for it and collects its output.
#pragma once

#include <spawn.h>
#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace keelson {

struct SpawnOptions {
  enum class Group { kInherited, kNewGroup, kNewSession };

  // The file to execute. By default it is the first word, searched in this process's PATH.
  std::optional<std::string> executable = {};
  // Entries of the form "NAME=value". They replace inherited variables of the same name.
  std::vector<std::string> variables = {};
  bool inherit_environment = true;
  // Descriptors for the standard streams. A stream without one is inherited.
  std::optional<int> input = {};
  std::optional<int> output = {};
  std::optional<int> errors = {};
  // By default the program gets no descriptor but its standard streams.
  bool inherit_descriptors = false;
  Group group = Group::kInherited;
};

// A prepared start. The program begins with no signal blocked, whatever this process blocks.
class Spawner {
 public:
  // REQUIRES: `words`, the program's argv, is not empty.
  Spawner(std::vector<std::string> words, const SpawnOptions& options);
  ~Spawner();
  Spawner(const Spawner&) = delete;
  Spawner& operator=(const Spawner&) = delete;

  // Returns 0 and sets `child`, which the caller must reap, or returns an errno value. It does not
  // allocate, so the forked child of a process with threads may call it.
  int Start(pid_t* child) const;

 private:
  std::vector<std::string> words_;
  std::vector<std::string> variables_;
  const std::vector<char*> argv_;  // points into words_
  const std::vector<char*> envp_;  // points into variables_
  std::string executable_;
  posix_spawn_file_actions_t actions_{};
  posix_spawnattr_t attributes_{};
  int error_ = 0;  // of the preparation
};

// Describes an errno value of Start: NotFound if the program does not exist, else
// FailedPrecondition.
absl::Status SpawnError(const std::string& program, int error);

}  // namespace keelson
