// The system calls that differ between Linux and macOS. os_linux.cc and os_macos.cc define them.
// A function that fails leaves errno set. Each new descriptor is closed when a program is started.
#pragma once

#include <spawn.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <optional>
#include <span>
#include <string>

#include "base/owned_fd.h"

namespace keelson::os {

// Repeats a call for as long as a signal interrupts it.
template <typename Call>
auto Uninterrupted(const Call& call) {
  while (true) {
    if (const auto result = call(); result >= 0 || errno != EINTR) return result;
  }
}

// Sockets and pipes.

OwnedFd Socket(int domain, int type);
OwnedFd Accept(int listener);
// Makes a waiting Accept and all later ones fail.
void StopAccepting(int listener);
bool SocketPair(int (&ends)[2]);  // local streams
bool Pipe(int (&ends)[2]);
// Binds a local socket to a new name, listens, and returns the name as a target for gRPC.
std::optional<std::string> ListenLocally(int socket);
bool IsFromThisProcess(int socket);

// Files.

// A flag of open() for a descriptor that only identifies a file.
extern const int kPathOnly;
OwnedFd Reopen(int file, int flags);
// A file in memory. On macOS it is a file in a private directory, which is removed at exit.
OwnedFd MemoryFile();
// The path by which the user's other processes open a file that this one keeps open.
std::string PathOf(int file);
timespec ModifiedAt(const struct stat& file);
timespec ChangedAt(const struct stat& file);
// Fails with EEXIST if `to` exists. Both names are relative to `directory`.
bool RenameToNew(int directory, const char* from, const char* to);
bool PunchHole(int file, off_t offset, off_t size);
bool SyncData(int file);
bool SyncFileSystem(int file);

enum class FileSystem { kMemory, kLocalDisk, kOther };
std::optional<FileSystem> FileSystemOf(const std::string& path);

// Extended attributes. The functions that read return a size, or -1.
enum class Links { kFollow, kKeep };
ssize_t GetAttribute(const char* path, const char* name, std::span<char> value, Links links);
ssize_t ListAttributes(const char* path, std::span<char> names);  // follows no link
bool SetAttribute(const char* path, const char* name, std::span<const char> value);
bool RemoveAttribute(const char* path, const char* name);

// Processes and threads.

char** Environment();
const char* Variable(const char* name);  // null if it is not set
std::string PathOfThisProgram();
// The program that shows a URL in the user's browser.
extern const char* const kUrlOpener;
// Lets a new process inherit only the standard streams. Returns an errno value.
int InheritOnlyStreams(posix_spawn_file_actions_t* actions, posix_spawnattr_t* attributes);
// The descriptor becomes readable when the process ends.
OwnedFd WatchExit(pid_t child);
void NameThisThread(const char* name);
void LowerPriorityOfThisThread();

// Forks, where possible without the handlers of fork(): the child lacks their threads.
pid_t ForkAlone();

// The child of a fork may call the following functions.

void NameThisProcess(const char* name);
void CloseFrom(int first);
// Makes `descriptor` readable after each SIGCHLD, which the caller has blocked.
void SendChildSignalsTo(int descriptor);
// These three return false on macOS, which has no such calls.
bool AdoptOrphans();
bool DieWithParent();
bool UseOwnHostName(const std::string& name);

}  // namespace keelson::os
