#include "cluster/net/ports/listeners.h"

#include <filesystem>
#include <fstream>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"

namespace keelson::net {
namespace {

namespace fs = std::filesystem;

// Fields of a line of /proc/net/tcp.
constexpr size_t kLocal = 1, kSocketState = 3, kInode = 9;

void ReadTable(const std::string& path, const std::string& protocol, std::vector<Listener>& all) {
  const std::string listening = protocol == "tcp" ? " 0A " : " 07 ";
  std::ifstream table(path);
  for (std::string line; std::getline(table, line);) {
    // Most lines of a busy host are connections.
    if (line.find(listening) == std::string::npos) continue;
    const std::vector<absl::string_view> fields = absl::StrSplit(line, ' ', absl::SkipEmpty());
    if (fields.size() <= kInode || absl::StrCat(" ", fields[kSocketState], " ") != listening) {
      continue;
    }
    uint32_t port = 0;
    const absl::string_view local = fields[kLocal];
    if (!absl::SimpleHexAtoi(local.substr(local.rfind(':') + 1), &port)) continue;
    all.push_back(
        {protocol, static_cast<uint16_t>(port), absl::StrCat("socket:[", fields[kInode], "]")});
  }
}

}  // namespace

std::vector<Listener> ListenersOf(const std::string& proc) {
  std::vector<Listener> all;
  for (const char* const protocol : {"tcp", "udp"}) {
    for (const char* const family : {"", "6"}) {
      ReadTable(absl::StrCat(proc, "/net/", protocol, family), protocol, all);
    }
  }
  return all;
}

std::map<std::string, int> ProcessesWith(const std::set<std::string>& sockets,
                                         const std::string& proc) {
  std::map<std::string, int> found;
  std::error_code error;
  for (fs::directory_iterator process(proc, error), end;
       !error && process != end && found.size() < sockets.size(); process.increment(error)) {
    int number = 0;
    if (!absl::SimpleAtoi(process->path().filename().string(), &number)) continue;
    std::error_code ended;
    for (fs::directory_iterator file(process->path() / "fd", ended); !ended && file != end;
         file.increment(ended)) {
      std::error_code closed;
      const std::string target = fs::read_symlink(file->path(), closed).string();
      if (sockets.contains(target)) found.emplace(target, number);
    }
  }
  return found;
}

std::string ProgramOf(int process, const std::string& proc) {
  std::string name;
  std::ifstream file(absl::StrCat(proc, "/", process, "/comm"));
  std::getline(file, name);
  return name;
}

}  // namespace keelson::net
