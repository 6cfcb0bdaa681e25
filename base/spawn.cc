#include "base/spawn.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/os.h"

namespace keelson {
namespace {

std::vector<char*> NullTerminated(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  pointers.reserve(words.size() + 1);
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> EnvironmentOf(const SpawnOptions& options) {
  std::vector<std::string> result = options.variables;
  if (!options.inherit_environment) return result;
  for (char** entry = os::Environment(); *entry != nullptr; ++entry) {
    const std::string_view inherited = *entry;
    const std::string_view prefix = inherited.substr(0, inherited.find('=') + 1);
    const bool replaced =
        std::any_of(options.variables.begin(), options.variables.end(),
                    [prefix](const std::string& variable) { return variable.starts_with(prefix); });
    if (!replaced) result.emplace_back(inherited);
  }
  return result;
}

// Returns an errno value.
int AddFileActions(const SpawnOptions& options, posix_spawn_file_actions_t* actions) {
  const std::optional<int> streams[] = {options.input, options.output, options.errors};
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) {
    if (!streams[stream]) continue;
    const int error = posix_spawn_file_actions_adddup2(actions, *streams[stream], stream);
    if (error != 0) return error;
  }
  return 0;
}

void SetAttributes(SpawnOptions::Group group, posix_spawnattr_t* attributes) {
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(attributes, &none);
  int flags = POSIX_SPAWN_SETSIGMASK;
  if (group == SpawnOptions::Group::kNewGroup) flags |= POSIX_SPAWN_SETPGROUP;
  if (group == SpawnOptions::Group::kNewSession) flags |= POSIX_SPAWN_SETSID;
  posix_spawnattr_setflags(attributes, static_cast<short>(flags));
}

}  // namespace

Spawner::Spawner(std::vector<std::string> words, const SpawnOptions& options)
    : words_(std::move(words)),
      variables_(EnvironmentOf(options)),
      argv_(NullTerminated(words_)),
      envp_(NullTerminated(variables_)) {
  KEELSON_CHECK(!words_.empty(), "a program has a name");
  executable_ = options.executable.value_or(words_[0]);
  posix_spawn_file_actions_init(&actions_);
  posix_spawnattr_init(&attributes_);
  error_ = AddFileActions(options, &actions_);
  SetAttributes(options.group, &attributes_);
  if (error_ == 0 && !options.inherit_descriptors)
    error_ = os::InheritOnlyStreams(&actions_, &attributes_);
}

Spawner::~Spawner() {
  posix_spawnattr_destroy(&attributes_);
  posix_spawn_file_actions_destroy(&actions_);
}

int Spawner::Start(pid_t* child) const {
  if (error_ != 0) return error_;
  return posix_spawnp(child, executable_.c_str(), &actions_, &attributes_, argv_.data(),
                      envp_.data());
}

absl::Status SpawnError(const std::string& program, int error) {
  const std::string text =
      absl::StrCat("can't start ", program, ": ", std::generic_category().message(error));
  return error == ENOENT ? absl::NotFoundError(text) : absl::FailedPreconditionError(text);
}

}  // namespace keelson
