#include "cluster/drivers/drbd/mounts.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "base/files.h"
#include "cluster/drivers/drbd/system.h"

namespace keelson::drbd {
namespace {

constexpr int kDrbdMajor = 147;

using FileId = std::pair<uint64_t, uint64_t>;

std::optional<FileId> IdOf(const std::string& path) {
  struct statx file = {};
  // The flag keeps a network file system from asking its server.
  if (::statx(AT_FDCWD, path.c_str(), AT_STATX_DONT_SYNC, STATX_INO, &file) != 0) return {};
  return FileId(makedev(file.stx_dev_major, file.stx_dev_minor), file.stx_ino);
}

std::string Unescaped(const std::string& path) {
  return absl::StrReplaceAll(path,
                             {{"\\040", " "}, {"\\011", "\t"}, {"\\012", "\n"}, {"\\134", "\\"}});
}

// A container is a mount namespace in which no process has the host's root directory.
std::vector<pid_t> ContainerProcesses(int64_t minor_number) {
  struct MountNamespace {
    std::vector<pid_t> processes = {};
    bool has_volume = false;
    bool has_host_root = false;
  };
  const auto host_root = IdOf("/");
  std::map<FileId, MountNamespace> namespaces;
  for (const std::string& name : ListNames("/proc")) {
    pid_t pid = 0;
    if (!absl::SimpleAtoi(name, &pid)) continue;
    const auto id = IdOf("/proc/" + name + "/ns/mnt");
    if (!id) continue;
    MountNamespace& space = namespaces[*id];
    space.processes.push_back(pid);
    space.has_host_root = space.has_host_root || IdOf("/proc/" + name + "/root") == host_root;
    if (space.has_host_root || space.has_volume) continue;
    const std::string mountinfo = ReadFileContent("/proc/" + name + "/mountinfo").value_or("");
    space.has_volume = HasVolume(ParseMounts(mountinfo, minor_number));
  }
  std::vector<pid_t> found;
  for (const auto& [id, space] : namespaces) {
    if (!space.has_volume || space.has_host_root) continue;
    found.insert(found.end(), space.processes.begin(), space.processes.end());
  }
  return found;
}

}  // namespace

std::vector<MountEntry> ParseMounts(const std::string& mountinfo, int64_t minor_number) {
  const std::string device = absl::StrCat(kDrbdMajor, ":", minor_number);
  std::vector<MountEntry> mounts;
  for (const auto line : absl::StrSplit(mountinfo, '\n')) {
    if (!absl::StrContains(line, device)) continue;
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    if (fields.size() < 5 || fields[2] != device) continue;
    mounts.push_back({.root = Unescaped(fields[3]), .mount_point = Unescaped(fields[4])});
  }
  return mounts;
}

bool HasVolume(const std::vector<MountEntry>& mounts) {
  // On the host, the driver mounts the root, and Docker mounts a volume at volumes/NAME/_data.
  return std::any_of(mounts.begin(), mounts.end(), [](const MountEntry& mount) {
    return mount.root != "/" && !(mount.mount_point.ends_with("/_data") &&
                                  absl::StrContains(mount.mount_point, "/volumes/"));
  });
}

std::optional<std::string> FindHostProcessUsing(int64_t minor_number) {
  const auto is_on_device = [minor_number](const std::string& path) {
    const auto id = IdOf(path);
    return id && id->first == makedev(kDrbdMajor, static_cast<unsigned>(minor_number));
  };
  const auto host_root = IdOf("/");
  for (const std::string& name : ListNames("/proc")) {
    const std::string process = "/proc/" + name;
    pid_t pid = 0;
    if (!absl::SimpleAtoi(name, &pid) || pid == ::getpid() || IdOf(process + "/root") != host_root)
      continue;
    bool uses = is_on_device(process + "/cwd");
    for (const std::string& fd : ListNames(process + "/fd"))
      uses = uses || is_on_device(absl::StrCat(process, "/fd/", fd));
    if (uses) return absl::StrCat(pid, " (", FirstLine(process + "/comm"), ")");
  }
  return std::nullopt;
}

absl::Status KillContainers(int64_t minor_number) {
  std::set<pid_t> killed;
  // A process may fork between the search and its signal.
  for (bool found_new = true; found_new;) {
    found_new = false;
    for (const pid_t pid : ContainerProcesses(minor_number)) {
      if (::kill(pid, SIGKILL) != 0 && errno != ESRCH) {
        return SystemError("kill process", absl::StrCat(pid));
      }
      found_new |= killed.insert(pid).second;
    }
  }
  return absl::OkStatus();
}

}  // namespace keelson::drbd
