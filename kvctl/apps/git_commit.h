// Finds the git commit from which a project is deployed.
#pragma once

#include <optional>
#include <string>

namespace keelson::kvctl {

// Returns the value of model::Release::commit. Returns nothing if git is not installed, fails, or
// tracks no file in `directory`.
std::optional<std::string> GitCommitOf(const std::string& directory);

// Shortens the hash, and keeps "-dirty".
std::string ShortCommit(const std::string& commit);

}  // namespace keelson::kvctl
