#include "cluster/net/links/container_end.h"

#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/numbers.h"

namespace keelson::net {

std::map<int, std::string> ProcessesOf(const std::set<std::string>& containers) {
  // Whatever an engine calls a container's control group, its id is part of the name.
  constexpr size_t kLengthOfIds = 64;
  std::map<int, std::string> processes;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc", error)) {
    pid_t process = 0;
    if (!absl::SimpleAtoi(entry.path().filename().string(), &process)) continue;
    std::ifstream file(entry.path() / "cgroup");
    std::ostringstream groups;
    groups << file.rdbuf();
    const std::string text = groups.str();
    for (const std::string& container : containers) {
      if (container.size() == kLengthOfIds && text.find(container) != std::string::npos)
        processes[process] = container;
    }
  }
  return processes;
}

bool EndContainer(const std::string& container) {
  bool found = false;
  for (const auto& [process, id] : ProcessesOf({container})) {
    found = ::kill(process, SIGKILL) == 0 || found;
  }
  return found;
}

}  // namespace keelson::net
