#include "kvctl/apps/git_commit.h"

#include <vector>

#include "absl/strings/ascii.h"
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
  const auto result = RunSubprocess(words, {.on_output = append, .timeout = absl::Seconds(5)});
  if (!result.ok() || result->end != SubprocessResult::End::kSucceeded) return std::nullopt;
  absl::StripAsciiWhitespace(&output);
  return output;
}

}  // namespace

std::optional<std::string> GitCommitOf(const std::string& directory) {
  // An enclosing repository, such as one of the home directory, may not contain the project.
  if (QueryGit(directory, {"ls-files"}).value_or("").empty()) return std::nullopt;
  const auto hash = QueryGit(directory, {"rev-parse", "--verify", "HEAD"});
  const auto changes = QueryGit(directory, {"status", "--porcelain", "--untracked-files=no"});
  if (!hash || !changes) return std::nullopt;
  return *hash + (changes->empty() ? "" : kDirtySuffix);
}

std::string ShortCommit(const std::string& commit) {
  constexpr size_t kDigits = 12;
  return commit.substr(0, kDigits) + (commit.ends_with(kDirtySuffix) ? kDirtySuffix : "");
}

}  // namespace keelson::kvctl
