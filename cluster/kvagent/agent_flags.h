// kvagent's command line.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace keelson::agent {

struct AgentFlags {
  enum class Run { kAgent, kNetwork, kLeave, kFence, kHelp, kVersion };
  Run run = Run::kAgent;
  std::string resource = {};  // of kFence

  std::vector<std::string> endpoints = {};
  std::string token = {};
  std::string token_file = {};
  std::string name = {};
  std::string address = {};  // at which other hosts reach this one
  int64_t port = 7600;
  std::string data_directory = "/var/lib/kvagent";
  std::string run_directory = "/run/kvagent";
  std::string engine = "/var/run/docker.sock";
  std::string range = "10.210.0.0/16";
  int64_t vxlan_port = 8472;
  int64_t mtu = 0;  // 0: as measured
  std::vector<std::string> nameservers = {};
  int64_t dns_port = 53;
  std::string registry_dns = {};  // IP or IP:PORT; empty if other machines get no responses
  std::string metrics_address = "127.0.0.1:7601";
};

// `words` without the program's name. InvalidArgument names the flag and what to do.
absl::StatusOr<AgentFlags> ParseAgentFlags(const std::vector<std::string>& words);

std::string AgentHelp();

}  // namespace keelson::agent
