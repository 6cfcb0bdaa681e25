#include "cluster/drivers/haproxy/replaced_processes.h"

#include <csignal>

#include "base/subprocess.h"

namespace keelson::haproxy {

ReplacedProcesses::Targets ReplacedProcesses::BusyTargets() {
  std::erase_if(busy_, [](const auto& one) { return kill(one.first, 0) != 0; });
  Targets all;
  for (const auto& [process, targets] : busy_) all.insert(targets.begin(), targets.end());
  return all;
}

void ReplacedProcesses::EndConnectionsTo(const std::set<std::string>& silent) {
  for (const std::string& address : silent) {
    size_t users = 0;
    for (auto& [process, targets] : busy_) users += targets.erase(address);
    if (users == 0) continue;
    // The attempts of SilenceWatch are not established, and so stay.
    RunSubprocess({"ss", "--tcp", "--numeric", "--kill", "state", "established", "dst", address},
                  {.timeout = absl::Seconds(2)})
        .IgnoreError();
  }
}

}  // namespace keelson::haproxy
