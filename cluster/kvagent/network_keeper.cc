#include "cluster/kvagent/network_keeper.h"

#include <sys/wait.h>

#include <string>
#include <thread>

#include "absl/time/clock.h"
#include "base/spawn.h"
#include "cluster/kvagent/log.h"

namespace keelson::agent {
namespace {

constexpr absl::Duration kPause = absl::Milliseconds(100);
// A process that does not serve after so many pauses gets a successor.
constexpr int kPatience = 100;

// The new process, or 0.
pid_t Spawn(const AgentFlags& flags) {
  const Spawner spawner(
      {"kvagent", "net", "--data-dir", flags.data_directory, "--run-dir", flags.run_directory,
       "--dns-port", std::to_string(flags.dns_port)},
      {.executable = "/proc/self/exe", .group = SpawnOptions::Group::kNewSession});
  pid_t child = 0;
  const int error = spawner.Start(&child);
  if (error == 0) return child;
  Warn("can't start `kvagent net`", JsonObject().Int("errno", error));
  return 0;
}

void Keep(const AgentFlags& flags) {
  const net::NetworkOptions options = NetworkOf(flags);
  pid_t child = 0;
  int pauses = 0;  // since the last start
  while (true) {
    if (net::AwaitEndOfService(options)) {
      pauses = 0;
      continue;
    }
    if (child != 0 && waitpid(child, nullptr, WNOHANG) == child) child = 0;
    if (pauses == 0) child = Spawn(flags);
    pauses = (pauses + 1) % kPatience;
    absl::SleepFor(kPause);
  }
}

}  // namespace

net::NetworkOptions NetworkOf(const AgentFlags& flags) {
  net::NetworkOptions options;
  options.control_socket = flags.run_directory + "/net.sock";
  options.state_file = flags.data_directory + "/net.json";
  options.guard_file = flags.run_directory + "/exclusive.json";
  options.dns_port = static_cast<uint16_t>(flags.dns_port);
  options.log = [](std::string_view line) { Info(line); };
  return options;
}

void StartNetwork(const AgentFlags& flags) {
  std::thread([flags] { Keep(flags); }).detach();
}

}  // namespace keelson::agent
