#include "cluster/kvagent/agent_flags.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/flag_reader.h"
#include "cluster/net/dns/resolv_conf.h"
#include "cluster/net/socket_address.h"

namespace keelson::agent {
namespace {

// One of the last three says where the value goes.
struct Flag {
  const char* name;
  const char* value;
  const char* help;
  std::string AgentFlags::*text = nullptr;
  std::vector<std::string> AgentFlags::*list = nullptr;
  int64_t AgentFlags::*number = nullptr;
};

const Flag kFlags[] = {
    {.name = "join",
     .value = "ENDPOINTS",
     .help = "client URLs of the store's members, separated by commas",
     .list = &AgentFlags::endpoints},
    {.name = "token",
     .value = "TOKEN",
     .help = "token for the first start, from `kvctl token create --role host`",
     .text = &AgentFlags::token},
    {.name = "token-file",
     .value = "FILE",
     .help = "read the token from FILE",
     .text = &AgentFlags::token_file},
    {.name = "name",
     .value = "NAME",
     .help = "name of this host (default: the machine's host name)",
     .text = &AgentFlags::name},
    {.name = "address",
     .value = "IP",
     .help =
         "address at which other hosts reach this one (default: that of its route to the store)",
     .text = &AgentFlags::address},
    {.name = "port",
     .value = "PORT",
     .help = "TCP port for other agents and kvctl, and UDP port of the WireGuard tunnel",
     .number = &AgentFlags::port},
    {.name = "data-dir",
     .value = "DIRECTORY",
     .help = "identity, files and data of applications",
     .text = &AgentFlags::data_directory},
    {.name = "run-dir",
     .value = "DIRECTORY",
     .help = "directory for sockets and secrets; it should be a tmpfs",
     .text = &AgentFlags::run_directory},
    {.name = "engine",
     .value = "SOCKET",
     .help = "path of the Docker socket",
     .text = &AgentFlags::engine},
    {.name = "network",
     .value = "RANGE",
     .help = "addresses of containers, the same on all hosts; each host has a /24 of it",
     .text = &AgentFlags::range},
    {.name = "vxlan-port",
     .value = "PORT",
     .help = "UDP port of the containers' traffic between hosts, the same on all hosts",
     .number = &AgentFlags::vxlan_port},
    {.name = "mtu",
     .value = "BYTES",
     .help = "MTU between containers (default: 50 less than between hosts)",
     .number = &AgentFlags::mtu},
    {.name = "nameservers",
     .value = "IPS",
     .help = "DNS servers for names outside the cluster (default: those of /etc/resolv.conf)",
     .list = &AgentFlags::nameservers},
    {.name = "dns-port",
     .value = "PORT",
     .help = "port of the DNS server for containers",
     .number = &AgentFlags::dns_port},
    {.name = "registry-dns",
     .value = "IP[:PORT]",
     .help = "an address of this host at which other machines resolve *.service.keelson",
     .text = &AgentFlags::registry_dns},
    {.name = "metrics-address",
     .value = "IP:PORT",
     .help = "address that serves /metrics and /targets for Prometheus",
     .text = &AgentFlags::metrics_address}};

absl::Status Set(const Flag& flag, const std::string& value, AgentFlags* flags) {
  if (flag.text != nullptr) flags->*flag.text = value;
  if (flag.list != nullptr) {
    flags->*flag.list = absl::StrSplit(value, absl::ByAnyChar(", \t\n"), absl::SkipEmpty());
  }
  if (flag.number != nullptr &&
      (!absl::SimpleAtoi(value, &(flags->*flag.number)) || flags->*flag.number <= 0)) {
    return absl::InvalidArgumentError(
        absl::StrCat("--", flag.name, ": \"", value, "\" is not a positive number"));
  }
  return absl::OkStatus();
}

absl::Status TakeFlag(FlagReader& reader, AgentFlags* flags) {
  if (!reader.is_long()) {
    return absl::InvalidArgumentError(
        absl::StrCat("unexpected word \"", reader.word(), "\"; see kvagent --help"));
  }
  const std::string name = reader.name();
  const auto* const flag = std::find_if(std::begin(kFlags), std::end(kFlags),
                                        [&name](const Flag& one) { return one.name == name; });
  if (flag == std::end(kFlags)) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no flag --", name, "; see kvagent --help"));
  }
  const auto value = reader.TakeValue();
  if (!value) return absl::InvalidArgumentError(absl::StrCat("--", name, " needs a value"));
  return Set(*flag, *value, flags);
}

absl::Status CheckNetworkFlags(const AgentFlags& flags) {
  const auto dns = net::SocketAddress::WithPort(flags.registry_dns, 53);
  if (!flags.registry_dns.empty() &&
      (!dns || dns->ipv4().value_or(net::Ipv4()) == net::Ipv4() || dns->port() == 0)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "--registry-dns: \"", flags.registry_dns,
        "\" must be one IPv4 address of this host, such as 10.0.0.1 or 10.0.0.1:8600"));
  }
  if (flags.vxlan_port > UINT16_MAX) {
    return absl::InvalidArgumentError(
        absl::StrCat("--vxlan-port: ", flags.vxlan_port, " is not a port from 1 to 65535"));
  }
  for (const std::string& server : flags.nameservers) {
    if (net::ParseNameserver(server)) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("--nameservers: \"", server, "\" is not an IP address"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<AgentFlags> ParseAgentFlags(const std::vector<std::string>& words) {
  AgentFlags flags;
  for (FlagReader reader(words); reader.Next();) {
    const std::string& word = reader.word();
    if (reader.position() == 0 && word == "net") {
      flags.run = AgentFlags::Run::kNetwork;
      continue;
    }
    if (reader.position() == 0 && word == "leave") {
      flags.run = AgentFlags::Run::kLeave;
      continue;
    }
    if (reader.position() == 0 && word == "fence") {
      flags.run = AgentFlags::Run::kFence;
      continue;
    }
    if (flags.run == AgentFlags::Run::kFence && flags.resource.empty() && !word.starts_with('-')) {
      flags.resource = word;
      continue;
    }
    if (word == "--help" || word == "-h" || word == "help") {
      flags.run = AgentFlags::Run::kHelp;
      return flags;
    }
    if (word == "--version") {
      flags.run = AgentFlags::Run::kVersion;
      return flags;
    }
    if (absl::Status status = TakeFlag(reader, &flags); !status.ok()) return status;
  }
  if (absl::Status status = CheckNetworkFlags(flags); !status.ok()) return status;
  if (flags.run == AgentFlags::Run::kAgent && flags.endpoints.empty()) {
    return absl::InvalidArgumentError(
        "--join is required, as in kvagent --join https://10.0.0.1:2379 --token TOKEN");
  }
  return flags;
}

std::string AgentHelp() {
  std::string help = R"(Runs containers of the cluster on this host: one kvagent a host.

usage: kvagent --join ENDPOINTS [--token TOKEN] [FLAGS]   run the agent
       kvagent net [FLAGS]                                the network of this host's containers
       kvagent leave [FLAGS]                              remove what runs here, and its network
       kvagent fence --join ENDPOINTS [FLAGS] RESOURCE    DRBD runs it if a second copy is lost

A host joins with a token. The agent saves its certificate in the data directory, so later starts
need no token. A reinstalled host joins with a new token and takes its old place.
kvagent starts `kvagent net` by itself, and leaves it running when it ends.

flags:
)";
  const AgentFlags defaults;
  for (const Flag& flag : kFlags) {
    std::string fallback;
    if (flag.text != nullptr) fallback = defaults.*flag.text;
    if (flag.number != nullptr && defaults.*flag.number != 0) {
      fallback = absl::StrCat(defaults.*flag.number);
    }
    absl::StrAppendFormat(&help, "  --%-24s %s%s\n", absl::StrCat(flag.name, " ", flag.value),
                          flag.help,
                          fallback.empty() ? "" : absl::StrCat(" (default: ", fallback, ")"));
  }
  help += R"(
examples:
  kvagent --join https://10.0.0.1:2379,https://10.0.0.2:2379 --token keelson1.CgRob3N0...
  kvagent --join https://10.0.0.1:2379
)";
  return help;
}

}  // namespace keelson::agent
