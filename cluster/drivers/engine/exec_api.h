// Operations on processes in a running container.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/drivers/engine/docker.h"
#include "cluster/drivers/engine/operation.h"

namespace keelson::engine {

struct ExecOptions {
  std::vector<std::string> command = {};
  std::optional<std::string> user = {};
  bool privileged = false;
  std::optional<std::string> working_directory = {};
  std::vector<std::string> environment = {};  // "NAME=value"
  bool input = false;                         // keeps the standard input open
  bool terminal = false;
};

// Prepares a process and yields its exec id. RunExec or AttachToExec starts the process.
Operation<std::string> CreateExec(const std::string& container, const ExecOptions& options);

// Runs the process to its end, and yields its output and error output as one text.
// REQUIRES: the process was created without a terminal.
Operation<std::string> RunExec(const std::string& exec, absl::Duration timeout);

// Yields the exit code of the process, or nothing while the engine reports none.
Operation<std::optional<int64_t>> InspectExec(const std::string& exec);
// Yields the id of the process on the host, while it runs.
Operation<std::optional<int64_t>> FindExecProcess(const std::string& exec);

// Starts the process and connects to its standard streams. `options` are those of CreateExec.
absl::StatusOr<Docker::Stream> AttachToExec(const Docker& docker, const std::string& exec,
                                            const ExecOptions& options);

// Connects to the container's main process. The stream begins with the output so far.
enum class Input { kClosed, kOpen };
absl::StatusOr<Docker::Stream> AttachToContainer(const Docker& docker, const std::string& container,
                                                 Input input);

struct TerminalSize {
  int rows = 0;
  int columns = 0;
};
Operation<client::Done> ResizeExec(const std::string& exec, TerminalSize size);
Operation<client::Done> ResizeContainer(const std::string& container, TerminalSize size);

}  // namespace keelson::engine
