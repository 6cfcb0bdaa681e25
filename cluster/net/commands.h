// Programs of the system that change the kernel's network.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::net {

class Commands {
 public:
  // A program that waits for further input. It ends with this object, or with this process.
  class Running {
   public:
    virtual ~Running() = default;
    virtual bool HasEnded() = 0;
  };

  virtual ~Commands() = default;

  // Runs `words[0]` with the others as arguments and `input` on its standard input, and returns its
  // standard output. Blocks. NotFound if there is no such program; otherwise the error holds the
  // command and the first line that it complained with.
  virtual absl::StatusOr<std::string> Run(const std::vector<std::string>& words,
                                          std::string_view input) = 0;

  // Starts a program as Run does, but keeps its input open and discards its output. Returns null
  // unless the programs are real. REQUIRES: `input` fits into a pipe.
  virtual absl::StatusOr<std::unique_ptr<Running>> Start(const std::vector<std::string>& /*words*/,
                                                         std::string_view /*input*/) {
    return std::unique_ptr<Running>();
  }
};

// Those of the system. One that takes longer than ten seconds is ended.
class SystemCommands final : public Commands {
 public:
  absl::StatusOr<std::string> Run(const std::vector<std::string>& words,
                                  std::string_view input) override;
  absl::StatusOr<std::unique_ptr<Running>> Start(const std::vector<std::string>& words,
                                                 std::string_view input) override;
};

}  // namespace keelson::net
