// Responds to `__complete`, the request of the shell completion that is installed with Docker.
#pragma once

#include <optional>
#include <string>
#include <vector>

namespace keelson::kvctl {

struct ComposeCompletion {
  std::vector<std::string> candidates = {};
  // If the word is a service: the command line that prints the candidates.
  std::optional<std::vector<std::string>> listing = {};
};

// The last of `words` is the one to complete. The shell drops the candidates that do not match it.
ComposeCompletion CompleteComposeLine(std::vector<std::string> words);

}  // namespace keelson::kvctl
