// Programs of the system that change the kernel's network.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace keelson::net {

class Commands {
 public:
  virtual ~Commands() = default;

  // Runs `words[0]` with the others as arguments and `input` on its standard input, and returns its
  // standard output. Blocks. NotFound if there is no such program; otherwise the error holds the
  // command and the first line that it complained with.
  virtual absl::StatusOr<std::string> Run(const std::vector<std::string>& words,
                                          std::string_view input) = 0;
};

// Those of the system. One that takes longer than `timeout` is ended.
class SystemCommands final : public Commands {
 public:
  SystemCommands() = default;
  explicit SystemCommands(absl::Duration timeout) : timeout_(timeout) {}

  absl::StatusOr<std::string> Run(const std::vector<std::string>& words,
                                  std::string_view input) override;

 private:
  absl::Duration timeout_ = absl::Seconds(10);
};

}  // namespace keelson::net
