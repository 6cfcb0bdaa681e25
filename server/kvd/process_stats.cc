#include "server/kvd/process_stats.h"

#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace keelson::server {
namespace {

std::string ReadSmallFile(const char* path) {
  std::FILE* file = std::fopen(path, "re");
  if (file == nullptr) return "";
  std::string text(64 << 10, '\0');
  text.resize(std::fread(text.data(), 1, text.size(), file));
  std::fclose(file);
  return text;
}

uint64_t Number(std::string_view text) {
  uint64_t number = 0;
  return absl::SimpleAtoi(absl::string_view(text.data(), text.size()), &number) ? number : 0;
}

// Seconds since the epoch at which the machine started.
uint64_t BootSeconds() {
  for (const absl::string_view line : absl::StrSplit(ReadSmallFile("/proc/stat"), '\n')) {
    if (absl::StartsWith(line, "btime ")) return Number(std::string(line.substr(6)));
  }
  return 0;
}

void ReadStat(ProcessStats* stats) {
  const std::string text = ReadSmallFile("/proc/self/stat");
  // The second field is a name in parentheses, which may hold anything; the third follows it.
  const size_t name_end = text.rfind(')');
  if (name_end == std::string::npos) return;
  const std::vector<std::string> fields =
      absl::StrSplit(text.substr(name_end + 1), ' ', absl::SkipEmpty());
  constexpr size_t kThird = 3, kUser = 14, kSystem = 15, kStart = 22, kVirtual = 23, kPages = 24;
  if (fields.size() <= kPages - kThird) return;
  const auto field = [&fields](size_t number) { return Number(fields[number - kThird]); };
  const auto ticks = static_cast<double>(sysconf(_SC_CLK_TCK));
  stats->cpu_seconds = static_cast<double>(field(kUser) + field(kSystem)) / ticks;
  stats->start_seconds =
      static_cast<double>(BootSeconds()) + static_cast<double>(field(kStart)) / ticks;
  stats->virtual_bytes = field(kVirtual);
  stats->resident_bytes = field(kPages) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

void ReadFds(ProcessStats* stats) {
  if (DIR* dir = opendir("/proc/self/fd"); dir != nullptr) {
    while (const dirent* entry = readdir(dir)) {
      if (entry->d_name[0] != '.') ++stats->open_fds;
    }
    closedir(dir);
    --stats->open_fds;  // the directory's own
  }
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) stats->max_fds = limit.rlim_cur;
  if (getrlimit(RLIMIT_AS, &limit) == 0) stats->max_virtual_bytes = limit.rlim_cur;
}

// The file has pairs of lines, "IpExt: NAME NAME ..." and "IpExt: NUMBER NUMBER ...".
void ReadNetwork(ProcessStats* stats) {
  std::vector<std::string> names;
  for (const absl::string_view line :
       absl::StrSplit(ReadSmallFile("/proc/self/net/netstat"), '\n')) {
    if (!absl::StartsWith(line, "IpExt: ")) continue;
    std::vector<std::string> fields = absl::StrSplit(line, ' ');
    if (names.empty()) {
      names = std::move(fields);
      continue;
    }
    for (size_t i = 0; i < std::min(names.size(), fields.size()); ++i) {
      if (names[i] == "InOctets") stats->network_received_bytes = Number(fields[i]);
      if (names[i] == "OutOctets") stats->network_sent_bytes = Number(fields[i]);
    }
  }
}

// Returns UINT64_MAX if neither `group` nor a parent has a limit: the files begin with "max" or -1.
uint64_t LowestGroupLimit(const std::string& mount, std::string group, const char* file) {
  uint64_t lowest = UINT64_MAX;
  for (;; group.resize(group.rfind('/'))) {
    const std::string text = ReadSmallFile((mount + group + file).c_str());
    const uint64_t limit = Number(text.substr(0, text.find(' ')));
    if (limit > 0) lowest = std::min(lowest, limit);
    if (group.empty()) return lowest;
  }
}

uint64_t MachineMemory(const std::string& root) {
  const std::vector<std::string> words =
      absl::StrSplit(ReadSmallFile((root + "/proc/meminfo").c_str()), ' ', absl::SkipEmpty());
  const uint64_t kib = words.size() > 1 && words[0] == "MemTotal:" ? Number(words[1]) : 0;
  return kib > 0 ? kib << 10 : UINT64_MAX;
}

}  // namespace

bool HasCpuQuota(const std::string& root) {
  const std::string mount = root + "/sys/fs/cgroup";
  const std::string groups = ReadSmallFile((root + "/proc/self/cgroup").c_str());
  for (const absl::string_view line : absl::StrSplit(groups, '\n', absl::SkipEmpty())) {
    const std::string group(line.substr(std::min(line.find('/'), line.size())));
    if (LowestGroupLimit(mount, group, "/cpu.max") != UINT64_MAX) return true;
    if (LowestGroupLimit(mount + "/cpu", group, "/cpu.cfs_quota_us") != UINT64_MAX) return true;
  }
  return false;
}

uint64_t MemoryLimit(const std::string& root) {
  const std::string mount = root + "/sys/fs/cgroup";
  const std::string groups = ReadSmallFile((root + "/proc/self/cgroup").c_str());
  uint64_t limit = MachineMemory(root);
  for (const absl::string_view line : absl::StrSplit(groups, '\n', absl::SkipEmpty())) {
    const absl::string_view controllers = line.substr(0, line.find('/'));
    const std::string group(line.substr(controllers.size()));
    if (controllers == "0::") {
      limit = std::min({limit, LowestGroupLimit(mount, group, "/memory.max"),
                        LowestGroupLimit(mount, group, "/memory.high")});
    } else if (absl::StrContains(controllers, "memory")) {
      limit = std::min(limit, LowestGroupLimit(mount + "/memory", group, "/memory.limit_in_bytes"));
    }
  }
  return limit;
}

ProcessStats ReadProcessStats() {
  ProcessStats stats;
  ReadStat(&stats);
  ReadFds(&stats);
  ReadNetwork(&stats);
  return stats;
}

std::vector<std::string> ReadCommandLine() {
  return absl::StrSplit(ReadSmallFile("/proc/self/cmdline"), '\0', absl::SkipEmpty());
}

}  // namespace keelson::server
