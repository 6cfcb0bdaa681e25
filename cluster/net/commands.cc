#include "cluster/net/commands.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstring>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/owned_fd.h"
#include "base/view.h"

namespace keelson::net {
namespace {

constexpr int kPatienceMs = 10'000;

// A service's PATH often lacks the folders in which these programs are.
std::string FindProgram(const std::string& name) {
  for (const char* const folder : {"/usr/sbin/", "/sbin/", "/usr/bin/", "/bin/"}) {
    const std::string path = folder + name;
    if (::access(path.c_str(), X_OK) == 0) return path;
  }
  return "";
}

// A file in memory: nothing has to read and write while the program runs.
OwnedFd MemoryFile(std::string_view content) {
  OwnedFd file(memfd_create("keelson", MFD_CLOEXEC));
  while (file.ok() && !content.empty()) {
    const ssize_t written = ::write(file.get(), content.data(), content.size());
    if (written <= 0) return OwnedFd();
    content.remove_prefix(static_cast<size_t>(written));
  }
  if (file.ok()) ::lseek(file.get(), 0, SEEK_SET);
  return file;
}

std::string ContentOf(const OwnedFd& file) {
  std::string content;
  char part[16384];
  for (ssize_t n; (n = ::pread(file.get(), part, sizeof part, content.size())) > 0;) {
    content.append(part, static_cast<size_t>(n));
  }
  return content;
}

struct Files {
  OwnedFd input, output, errors;
  // The child holds the write end, so the read end tells when the child has ended.
  OwnedFd life_read, life_write;

  bool ok() const { return input.ok() && output.ok() && errors.ok() && life_read.ok(); }
};

Files MakeFiles(std::string_view input) {
  Files files{MemoryFile(input), MemoryFile(""), MemoryFile(""), OwnedFd(), OwnedFd()};
  int pipe[2];
  if (::pipe2(pipe, O_CLOEXEC) == 0) {
    files.life_read = OwnedFd(pipe[0]);
    files.life_write = OwnedFd(pipe[1]);
  }
  return files;
}

int Spawn(const std::string& program, const std::vector<std::string>& words, const Files& files,
          pid_t* child) {
  std::vector<char*> arguments;
  for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);
  char path[] = "PATH=/usr/sbin:/usr/bin:/sbin:/bin", locale[] = "LC_ALL=C";
  char* environment[] = {path, locale, nullptr};

  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, files.input.get(), 0);
  posix_spawn_file_actions_adddup2(&actions, files.output.get(), 1);
  posix_spawn_file_actions_adddup2(&actions, files.errors.get(), 2);
  posix_spawn_file_actions_adddup2(&actions, files.life_write.get(), 3);
  // This process blocks signals that end a child.
  posix_spawnattr_t attributes;
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  const int error =
      posix_spawn(child, program.c_str(), &actions, &attributes, arguments.data(), environment);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  return error;
}

// The status of waitpid; the child is ended if it takes too long.
int Await(pid_t child, const OwnedFd& life) {
  pollfd ended{life.get(), POLLIN, 0};
  if (::poll(&ended, 1, kPatienceMs) <= 0) ::kill(child, SIGKILL);
  int status = 0;
  ::waitpid(child, &status, 0);
  return status;
}

}  // namespace

absl::StatusOr<std::string> SystemCommands::Run(const std::vector<std::string>& words,
                                                std::string_view input) {
  const std::string program = FindProgram(words[0]);
  if (program.empty()) {
    return absl::NotFoundError(absl::StrCat("the program \"", words[0], "\" is not installed"));
  }
  Files files = MakeFiles(input);
  if (!files.ok()) return absl::ResourceExhaustedError("no more files can be opened");
  pid_t child = 0;
  if (const int error = Spawn(program, words, files, &child); error != 0) {
    return absl::InternalError(absl::StrCat("cannot start ", program, ": ", strerror(error)));
  }
  files.life_write = OwnedFd();
  const int status = Await(child, files.life_read);
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return ContentOf(files.output);
  const std::string errors = ContentOf(files.errors);
  return absl::FailedPreconditionError(absl::StrCat(
      absl::StrJoin(words, " "), ": ",
      WIFSIGNALED(status) ? "ended after ten seconds" : errors.substr(0, errors.find('\n'))));
}

}  // namespace keelson::net
