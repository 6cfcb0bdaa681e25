#include "cluster/drivers/engine/group_use.h"

#include <algorithm>
#include <fstream>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace keelson::engine {
namespace {

// The number in `path`, or, of a file with names, the one behind `name`.
std::optional<int64_t> NumberIn(const std::string& path, const std::string& name = "") {
  std::ifstream file(path);
  int64_t number = 0;
  if (name.empty()) return file >> number ? std::optional(number) : std::nullopt;
  for (std::string word; file >> word >> number;) {
    if (word == name) return number;
  }
  return std::nullopt;
}

// Folders of the groups that `process` is in.
struct Folders {
  std::string memory = {};  // of version 1
  std::string cpu = {};     // of version 1
  std::string both = {};    // of version 2
};

Folders FoldersOf(int64_t process, const std::string& proc, const std::string& groups) {
  Folders folders;
  std::ifstream file(absl::StrCat(proc, "/", process, "/cgroup"));
  // "4:memory:/docker/ID", or "0::/system.slice/docker-ID.scope"
  for (std::string line; std::getline(file, line);) {
    const std::vector<std::string> parts = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (parts.size() != 3) continue;
    if (parts[1].empty()) folders.both = groups + parts[2];
    const std::vector<std::string> controllers = absl::StrSplit(parts[1], ',');
    const auto has = [&controllers](const char* name) {
      return std::find(controllers.begin(), controllers.end(), name) != controllers.end();
    };
    if (has("memory")) folders.memory = absl::StrCat(groups, "/memory", parts[2]);
    if (has("cpuacct")) folders.cpu = absl::StrCat(groups, "/cpuacct", parts[2]);
  }
  return folders;
}

}  // namespace

std::optional<GroupUse> UseOf(int64_t process, const std::string& proc, const std::string& groups) {
  const Folders folders = FoldersOf(process, proc, groups);
  const bool old = !folders.memory.empty();
  const std::string& memory = old ? folders.memory : folders.both;
  const auto all = NumberIn(memory + (old ? "/memory.usage_in_bytes" : "/memory.current"));
  if (!all) return std::nullopt;
  const auto files =
      NumberIn(memory + "/memory.stat", old ? "total_inactive_file" : "inactive_file");
  GroupUse use{.memory = std::max<int64_t>(*all - files.value_or(0), 0)};
  if (!folders.cpu.empty()) {
    use.cpu_time = absl::Nanoseconds(NumberIn(folders.cpu + "/cpuacct.usage").value_or(0));
  } else {
    use.cpu_time =
        absl::Microseconds(NumberIn(folders.both + "/cpu.stat", "usage_usec").value_or(0));
  }
  return use;
}

}  // namespace keelson::engine
