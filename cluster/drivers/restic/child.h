// A program that cannot outlive the thread that started it.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "base/owned_fd.h"

namespace keelson::restic {

// A child of root sees this before the host's name. restic writes that name into its locks.
inline constexpr char kOwnHostPrefix[] = "kvagent--";

// Searches PATH, unless `name` has a slash.
std::optional<std::string> FindProgram(const std::string& name);

// One thread creates, uses and destroys it.
class Child {
 public:
  Child() = default;
  // Interrupts a running program, so that restic removes its lock, and kills it if that takes long.
  // The input stays open until then: restic would take its end for the end of a whole stream.
  ~Child();
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  // `words[0]` is a path. The program has only `variables`, and no terminal.
  absl::Status Start(std::vector<std::string> words, std::vector<std::string> variables,
                     const std::string& directory);

  // Does not wait. A signal gives 128 plus its number.
  std::optional<int> ExitCode();

  // The bytes of all its reads and writes, if the kernel counts them.
  struct Traffic {
    int64_t read = 0;
    int64_t written = 0;
  };
  std::optional<Traffic> ReadTraffic() const;

  OwnedFd& input() { return input_; }  // A socket, so that a write can avoid SIGPIPE.
  OwnedFd& output() { return output_; }
  OwnedFd& errors() { return errors_; }

 private:
  OwnedFd input_;
  OwnedFd output_;
  OwnedFd errors_;
  pid_t id_ = -1;
  std::optional<int> exit_code_;
};

}  // namespace keelson::restic
