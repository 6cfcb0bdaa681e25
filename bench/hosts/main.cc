// Plays the hosts of a large cluster against real members of the store; hosts.py drives it.
//
//   hosts_bench agents ENDPOINTS FIRST STEP COUNT START-MS   hosts; a container starts for START-MS
//   hosts_bench silent ENDPOINTS COUNT                       hosts that do nothing
//   hosts_bench candidate ENDPOINTS NUMBER                   may place the containers of all hosts
//   hosts_bench people ENDPOINTS APPS REPLICAS PER-SECOND [AT-ONCE]    bring applications
//   hosts_bench real ENDPOINTS FIRST COUNT INDEX             whole agents; see real_agents.h
//
// Each line on standard input is answered with a line of JSON. The process ends with the input.
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "bench/hosts/candidate.h"
#include "bench/hosts/fleet.h"
#include "bench/hosts/people.h"
#include "bench/hosts/real_agents.h"
#include "bench/hosts/silent_hosts.h"

namespace keelson::bench {
namespace {

constexpr int kUsage = 2;

int Answer(const std::function<std::string()>& figures) {
  for (std::string line; std::getline(std::cin, line);) std::cout << figures() << std::endl;
  // Other threads are at work, and have nothing to put in order.
  std::_Exit(EXIT_SUCCESS);
}

int Run(const std::vector<std::string>& words) {
  // Debian's gRPC compares each lock with all others, which takes most of the time with thousands
  // of connections.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  std::vector<size_t> numbers;
  for (size_t i = 2; i < words.size(); ++i) {
    size_t number = 0;
    if (!absl::SimpleAtoi(words[i], &number)) return kUsage;
    numbers.push_back(number);
  }
  if (words.size() < 2) return kUsage;
  const std::vector<std::string> endpoints = absl::StrSplit(words[1], ',');
  if (words[0] == "agents" && numbers.size() == 4) {
    const Fleet fleet({.endpoints = endpoints,
                       .first = numbers[0],
                       .step = numbers[1],
                       .count = numbers[2],
                       .start_time = absl::Milliseconds(numbers[3])});
    return Answer([&fleet] { return fleet.Figures(); });
  }
  if (words[0] == "silent" && numbers.size() == 1) {
    SilentHosts hosts(endpoints, numbers[0]);
    return Answer([&hosts] { return hosts.Figures(); });
  }
  if (words[0] == "candidate" && numbers.size() == 1) {
    Candidate candidate(endpoints, numbers[0]);
    return Answer([&candidate] { return candidate.Figures(); });
  }
  if (words[0] == "people" && (numbers.size() == 3 || numbers.size() == 4)) {
    People people({.endpoints = endpoints,
                   .apps = numbers[0],
                   .replicas = numbers[1],
                   .per_second = numbers[2],
                   .at_once = numbers.size() == 4 ? numbers[3] : SIZE_MAX});
    return Answer([&people] { return people.Figures(); });
  }
  if (words[0] == "real" && numbers.size() == 3) {
    RealAgents agents({endpoints, numbers[0], numbers[1], numbers[2] != 0});
    for (std::string line; std::getline(std::cin, line);)
      std::cout << agents.Command(line) << std::endl;
    std::_Exit(EXIT_SUCCESS);
  }
  return kUsage;
}

}  // namespace
}  // namespace keelson::bench

int main(int argc, char** argv) { return keelson::bench::Run({argv + 1, argv + argc}); }
