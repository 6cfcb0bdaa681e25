#include "cluster/agent/monitors/foreign_ports.h"

#include <fstream>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/files.h"
#include "cluster/net/network_state.h"
#include "cluster/net/ports/listeners.h"

namespace keelson::agent {
namespace {

// The process may exit at any time.
std::string Content(const std::string& path) { return ReadFileContent(path).value_or(""); }

}  // namespace

std::optional<std::string> ForeignPorts::HolderOf(int process, const OwnContainers& own) const {
  if (process == 0) return "";
  const std::string folder = absl::StrCat(proc_, "/", process);
  const std::string line = Content(folder + "/cmdline");
  const std::vector<std::string> words = absl::StrSplit(line, '\0', absl::SkipEmpty());
  const std::string program = words.empty() ? "" : words[0].substr(words[0].rfind('/') + 1);
  if (program == "kvagent" || program == "kvd") return std::nullopt;
  if (program == "docker-proxy") {
    for (const std::string& word : words) {
      if (own.addresses.contains(word)) return std::nullopt;
    }
  }
  const std::string groups = Content(folder + "/cgroup");
  for (const std::string& id : own.ids) {
    if (absl::StrContains(groups, id)) return std::nullopt;
  }
  return absl::StrCat(net::ProgramOf(process, proc_), " (process ", process, ")");
}

// The kernel assigns the ports from this number on to sockets that request no particular port.
int64_t ForeignPorts::FirstEphemeralPort() const {
  constexpr int64_t kDefault = 32768;
  std::ifstream file(proc_ + "/sys/net/ipv4/ip_local_port_range");
  int64_t first = 0;
  return file >> first ? first : kDefault;
}

std::vector<model::HeldPort> ForeignPorts::Scan(const OwnContainers& own) {
  const std::vector<net::Listener> listeners = net::ListenersOf(proc_);
  std::set<std::string> unknown;
  for (const net::Listener& listener : listeners) {
    if (!processes_.contains(listener.socket)) unknown.insert(listener.socket);
  }
  std::map<std::string, int> found;
  if (!unknown.empty()) found = net::ProcessesWith(unknown, proc_);
  const int64_t ephemeral = FirstEphemeralPort();
  std::map<std::string, int> processes;
  std::map<std::pair<int64_t, std::string>, std::string> held;
  for (const net::Listener& listener : listeners) {
    const auto known = processes_.find(listener.socket);
    const int process = known != processes_.end() ? known->second : found[listener.socket];
    processes[listener.socket] = process;
    // Most such sockets wait for one response, so a socket counts only from its second scan on.
    const bool transient =
        listener.protocol == "udp" && listener.port >= ephemeral && known == processes_.end();
    if (transient) continue;
    if (process == 0 && listener.port == net::kDefaultVxlanPort) continue;
    const auto holder = HolderOf(process, own);
    if (holder) held[{listener.port, listener.protocol}] = *holder;
  }
  processes_ = std::move(processes);
  std::vector<model::HeldPort> ports;
  ports.reserve(held.size());
  for (const auto& [port, holder] : held) ports.push_back({port.first, port.second, holder});
  return ports;
}

}  // namespace keelson::agent
