#include "kvctl/apps/git_commit.h"

#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/subprocess.h"

namespace keelson::kvctl {
namespace {

constexpr char kDirtySuffix[] = "-dirty";

std::optional<std::string> QueryGit(const std::string& directory, std::vector<std::string> words) {
  // With these options, git neither writes its index nor starts a monitor of the file system.
  words.insert(words.begin(),
               {"git", "--no-optional-locks", "-c", "core.fsmonitor=", "-C", directory});
  std::string output;
  const auto append = [&output](std::string_view part) {
    output.append(part);
    return true;
  };
  // Without a protocol, a partial clone cannot fetch objects or ask for a password.
  const auto result = RunSubprocess(
      words,
      {.variables = {"GIT_ALLOW_PROTOCOL="}, .on_output = append, .timeout = absl::Seconds(2)});
  if (!result.ok() || result->end != SubprocessResult::End::kSucceeded) return std::nullopt;
  absl::StripAsciiWhitespace(&output);
  return output;
}

// `git status` would pass files through the filter programs that the repository configures, and a
// submodule has a configuration of its own.
std::optional<std::string> UncommittedChanges(const std::string& directory) {
  const auto keys = QueryGit(directory, {"config", "--list", "--name-only"});
  if (!keys) return std::nullopt;
  std::vector<std::string> words;
  for (const absl::string_view key : absl::StrSplit(*keys, '\n')) {
    if (!absl::StartsWith(key, "filter.")) continue;
    if (absl::StrContains(key, "=")) return std::nullopt;  // -c cannot override such a key.
    words.insert(words.end(), {"-c", absl::StrCat(key, "=")});
  }
  words.insert(words.end(), {"status", "--porcelain", "--untracked-files=no", "--no-renames",
                             "--ignore-submodules=dirty"});
  return QueryGit(directory, words);
}

}  // namespace

std::optional<std::string> GitCommitOf(const std::string& directory) {
  // An enclosing repository, such as one of the home directory, may not contain the project.
  if (QueryGit(directory, {"ls-tree", "HEAD"}).value_or("").empty()) return std::nullopt;
  const auto hash = QueryGit(directory, {"rev-parse", "--verify", "HEAD"});
  const auto changes = UncommittedChanges(directory);
  if (!hash || !changes) return std::nullopt;
  return *hash + (changes->empty() ? "" : kDirtySuffix);
}

std::string ShortCommit(const std::string& commit) {
  constexpr size_t kDigits = 12;
  return commit.substr(0, kDigits) + (commit.ends_with(kDirtySuffix) ? kDirtySuffix : "");
}

}  // namespace keelson::kvctl
