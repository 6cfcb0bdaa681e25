#include <fcntl.h>
#include <linux/magic.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/vfs.h>
#include <sys/xattr.h>

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>

#include "base/os.h"

namespace keelson::os {

OwnedFd Socket(int domain, int type) { return OwnedFd(socket(domain, type | SOCK_CLOEXEC, 0)); }

OwnedFd Accept(int listener) { return OwnedFd(accept4(listener, nullptr, nullptr, SOCK_CLOEXEC)); }

void StopAccepting(int listener) { shutdown(listener, SHUT_RDWR); }

bool SocketPair(int (&ends)[2]) {
  return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) == 0;
}

bool Pipe(int (&ends)[2]) { return pipe2(ends, O_CLOEXEC) == 0; }

// An address without a name makes the kernel choose an abstract one.
std::optional<std::string> ListenLocally(int socket) {
  constexpr size_t kNameOffset = offsetof(sockaddr_un, sun_path) + 1;
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (bind(socket, generic, sizeof(sa_family_t)) != 0 || listen(socket, SOMAXCONN) != 0 ||
      getsockname(socket, generic, &size) != 0)
    return std::nullopt;
  return "unix-abstract:" + std::string(address.sun_path + 1, size - kNameOffset);
}

bool IsFromThisProcess(int socket) {
  ucred peer{};
  socklen_t size = sizeof peer;
  return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.pid == getpid();
}

const int kPathOnly = O_PATH;

OwnedFd Reopen(int file, int flags) {
  return OwnedFd(open(("/proc/self/fd/" + std::to_string(file)).c_str(), flags | O_CLOEXEC));
}

OwnedFd MemoryFile() { return OwnedFd(memfd_create("keelson", MFD_CLOEXEC)); }

std::string PathOf(int file) {
  return "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(file);
}

timespec ModifiedAt(const struct stat& file) { return file.st_mtim; }

timespec ChangedAt(const struct stat& file) { return file.st_ctim; }

bool RenameToNew(int directory, const char* from, const char* to) {
  return renameat2(directory, from, directory, to, RENAME_NOREPLACE) == 0;
}

bool PunchHole(int file, off_t offset, off_t size) {
  return fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, size) == 0;
}

bool SyncData(int file) { return fdatasync(file) == 0; }

bool SyncFileSystem(int file) { return syncfs(file) == 0; }

std::optional<FileSystem> FileSystemOf(const std::string& path) {
  constexpr uint32_t kZfs = 0x2fc12fc1;
  struct statfs system {};
  if (statfs(path.c_str(), &system) != 0) return std::nullopt;
  switch (static_cast<uint32_t>(system.f_type)) {
    case TMPFS_MAGIC:
      return FileSystem::kMemory;
    case EXT4_SUPER_MAGIC:
    case XFS_SUPER_MAGIC:
    case BTRFS_SUPER_MAGIC:
    case F2FS_SUPER_MAGIC:
    case MSDOS_SUPER_MAGIC:
    case OVERLAYFS_SUPER_MAGIC:
    case kZfs:
      return FileSystem::kLocalDisk;
    default:
      return FileSystem::kOther;
  }
}

ssize_t GetAttribute(const char* path, const char* name, std::span<char> value, Links links) {
  return (links == Links::kFollow ? getxattr : lgetxattr)(path, name, value.data(), value.size());
}

ssize_t ListAttributes(const char* path, std::span<char> names) {
  return llistxattr(path, names.data(), names.size());
}

bool SetAttribute(const char* path, const char* name, std::span<const char> value) {
  return setxattr(path, name, value.data(), value.size(), 0) == 0;
}

bool RemoveAttribute(const char* path, const char* name) { return removexattr(path, name) == 0; }

char** Environment() { return environ; }

const char* Variable(const char* name) { return secure_getenv(name); }

std::string PathOfThisProgram() {
  std::error_code ignored;
  return std::filesystem::read_symlink("/proc/self/exe", ignored);
}

const char* const kUrlOpener = "xdg-open";

int InheritOnlyStreams(posix_spawn_file_actions_t* actions, posix_spawnattr_t* /*attributes*/) {
  return posix_spawn_file_actions_addclosefrom_np(actions, STDERR_FILENO + 1);
}

OwnedFd WatchExit(pid_t child) {
  return OwnedFd(static_cast<int>(syscall(SYS_pidfd_open, child, 0)));
}

void NameThisThread(const char* name) { pthread_setname_np(pthread_self(), name); }

void LowerPriorityOfThisThread() {
  constexpr int kNice = 10;
  constexpr int kIoprioWhoProcess = 1;
  constexpr int kIoprioBestEffortLowest = (2 << 13) | 7;  // class best effort, level 7
  const auto thread = static_cast<id_t>(syscall(SYS_gettid));
  (void)setpriority(PRIO_PROCESS, thread, kNice);
  (void)syscall(SYS_ioprio_set, kIoprioWhoProcess, thread, kIoprioBestEffortLowest);
}

pid_t ForkAlone() { return _Fork(); }

void NameThisProcess(const char* name) { prctl(PR_SET_NAME, name); }

void CloseFrom(int first) { closefrom(first); }

void SendChildSignalsTo(int descriptor) {
  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  const int signals = signalfd(-1, &children, SFD_NONBLOCK);
  if (signals != descriptor) dup2(OwnedFd(signals).get(), descriptor);
}

bool AdoptOrphans() { return prctl(PR_SET_CHILD_SUBREAPER, 1) == 0; }

bool DieWithParent() { return prctl(PR_SET_PDEATHSIG, SIGKILL) == 0; }

bool UseOwnHostName(const std::string& name) {
  return unshare(CLONE_NEWUTS) == 0 && sethostname(name.data(), name.size()) == 0;
}

}  // namespace keelson::os
