// The long tests compile this file, but it has never run: see docs/start/platforms.md.
#include "base/os.h"

#ifdef __APPLE__

#include <crt_externs.h>
#include <fcntl.h>
#include <mach-o/dyld.h>
#include <pthread.h>
#include <signal.h>
#include <sys/event.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/xattr.h>

#include <atomic>
#include <cstdio>
#include <filesystem>

namespace keelson::os {
namespace {

int CloseOnExec(int descriptor) {
  if (descriptor >= 0) fcntl(descriptor, F_SETFD, FD_CLOEXEC);
  return descriptor;
}

// Holds the files and sockets that have no path on Linux.
class PrivateDirectory {
 public:
  PrivateDirectory() {
    if (mkdtemp(path_.data()) == nullptr) path_.clear();
  }
  ~PrivateDirectory() {
    std::error_code ignored;
    if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
  }

  // Returns the empty text, which no call accepts, if there is no directory.
  static std::string NewPath() {
    static PrivateDirectory one;
    return one.path_.empty() ? "" : one.path_ + "/" + std::to_string(++one.count_);
  }

 private:
  std::string path_ = "/tmp/keelson-XXXXXX";
  std::atomic<int> count_ = 0;
};

int child_signals = -1;  // the end of a pipe to which the handler writes

void OnChildSignal(int /*number*/) {
  const int saved = errno;
  (void)write(child_signals, "", 1);
  errno = saved;
}

}  // namespace

OwnedFd Socket(int domain, int type) { return OwnedFd(CloseOnExec(socket(domain, type, 0))); }

OwnedFd Accept(int listener) { return OwnedFd(CloseOnExec(accept(listener, nullptr, nullptr))); }

// shutdown() refuses a listener. This closes the socket, and keeps its number in use.
void StopAccepting(int listener) { dup2(OwnedFd(open("/dev/null", O_RDONLY)).get(), listener); }

bool SocketPair(int (&ends)[2]) {
  if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0) return false;
  for (const int end : ends) CloseOnExec(end);
  return true;
}

bool Pipe(int (&ends)[2]) {
  if (pipe(ends) != 0) return false;
  for (const int end : ends) CloseOnExec(end);
  return true;
}

std::optional<std::string> ListenLocally(int socket) {
  const std::string path = PrivateDirectory::NewPath();
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  if (bind(socket, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0 ||
      listen(socket, SOMAXCONN) != 0)
    return std::nullopt;
  return "unix:" + path;
}

bool IsFromThisProcess(int socket) {
  pid_t peer = 0;
  socklen_t size = sizeof peer;
  return getsockopt(socket, SOL_LOCAL, LOCAL_PEERPID, &peer, &size) == 0 && peer == getpid();
}

const int kPathOnly = O_EVTONLY | O_NONBLOCK;

OwnedFd Reopen(int file, int flags) {
  return OwnedFd(open(PathOf(file).c_str(), flags | O_NOFOLLOW_ANY | O_CLOEXEC));
}

OwnedFd MemoryFile() {
  return OwnedFd(open(PrivateDirectory::NewPath().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
}

std::string PathOf(int file) {
  char path[MAXPATHLEN] = {};
  return fcntl(file, F_GETPATH, path) == 0 ? path : "";
}

timespec ModifiedAt(const struct stat& file) { return file.st_mtimespec; }

timespec ChangedAt(const struct stat& file) { return file.st_ctimespec; }

bool RenameToNew(int directory, const char* from, const char* to) {
  return renameatx_np(directory, from, directory, to, RENAME_EXCL) == 0;
}

bool PunchHole(int file, off_t offset, off_t size) {
  fpunchhole_t hole{.fp_flags = 0, .reserved = 0, .fp_offset = offset, .fp_length = size};
  return fcntl(file, F_PUNCHHOLE, &hole) == 0;
}

// fsync() would leave the data in the disk's cache.
bool SyncData(int file) { return fcntl(file, F_FULLFSYNC) == 0; }

bool SyncFileSystem(int file) {
  return fsync_volume_np(file, SYNC_VOLUME_FULLSYNC | SYNC_VOLUME_WAIT) == 0;
}

std::optional<FileSystem> FileSystemOf(const std::string& path) {
  struct statfs system {};
  if (statfs(path.c_str(), &system) != 0) return std::nullopt;
  if (std::string_view(system.f_fstypename) == "tmpfs") return FileSystem::kMemory;
  return (system.f_flags & MNT_LOCAL) != 0 ? FileSystem::kLocalDisk : FileSystem::kOther;
}

ssize_t GetAttribute(const char* path, const char* name, std::span<char> value, Links links) {
  return getxattr(path, name, value.data(), value.size(), 0,
                  links == Links::kFollow ? 0 : XATTR_NOFOLLOW);
}

ssize_t ListAttributes(const char* path, std::span<char> names) {
  return listxattr(path, names.data(), names.size(), XATTR_NOFOLLOW);
}

bool SetAttribute(const char* path, const char* name, std::span<const char> value) {
  return setxattr(path, name, value.data(), value.size(), 0, 0) == 0;
}

bool RemoveAttribute(const char* path, const char* name) { return removexattr(path, name, 0) == 0; }

char** Environment() { return *_NSGetEnviron(); }

const char* Variable(const char* name) { return issetugid() != 0 ? nullptr : getenv(name); }

std::string PathOfThisProgram() {
  char path[MAXPATHLEN] = {};
  uint32_t size = sizeof path;
  if (_NSGetExecutablePath(path, &size) != 0) return "";
  std::error_code ignored;
  return std::filesystem::canonical(path, ignored);
}

const char* const kUrlOpener = "open";

int InheritOnlyStreams(posix_spawn_file_actions_t* actions, posix_spawnattr_t* attributes) {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (const int error = posix_spawn_file_actions_addinherit_np(actions, stream); error != 0)
      return error;
  }
  short flags = 0;
  posix_spawnattr_getflags(attributes, &flags);
  return posix_spawnattr_setflags(attributes, flags | POSIX_SPAWN_CLOEXEC_DEFAULT);
}

OwnedFd WatchExit(pid_t child) {
  OwnedFd queue(kqueue());
  struct kevent request {};
  EV_SET(&request, child, EVFILT_PROC, EV_ADD, NOTE_EXIT, 0, nullptr);
  if (kevent(queue.get(), &request, 1, nullptr, 0, nullptr) != 0) return OwnedFd();
  return queue;
}

void NameThisThread(const char* name) { pthread_setname_np(name); }

void LowerPriorityOfThisThread() { setpriority(PRIO_DARWIN_THREAD, 0, PRIO_DARWIN_BG); }

pid_t ForkAlone() { return fork(); }

void NameThisProcess(const char* name) { NameThisThread(name); }

void CloseFrom(int first) {
  for (int descriptor = getdtablesize() - 1; descriptor >= first; --descriptor) close(descriptor);
}

void SendChildSignalsTo(int descriptor) {
  int ends[2] = {-1, -1};
  if (!Pipe(ends)) return;
  for (const int end : ends) fcntl(end, F_SETFL, O_NONBLOCK);
  child_signals = ends[1];
  if (ends[0] != descriptor) dup2(OwnedFd(ends[0]).get(), descriptor);
  signal(SIGCHLD, OnChildSignal);
  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  pthread_sigmask(SIG_UNBLOCK, &children, nullptr);
  OnChildSignal(SIGCHLD);  // The kernel discards a signal that arrives without a handler.
}

bool AdoptOrphans() { return false; }

bool DieWithParent() { return false; }

bool UseOwnHostName(const std::string& /*name*/) { return false; }

}  // namespace keelson::os

#endif  // __APPLE__
