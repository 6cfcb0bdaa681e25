#include "cluster/net/firewall/engine_firewall.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/json_value.h"
#include "base/view.h"
#include "cluster/net/commands.h"
#include "cluster/net/network_state.h"

namespace keelson::net {
namespace {

// Rules are written exactly as `iptables -S` lists them.
using Rules = std::vector<std::string>;

constexpr char kOwnAccept[] = " -m comment --comment keelson -j ACCEPT";
constexpr char kUserJump[] = "-A FORWARD -j DOCKER-USER";
constexpr char kFallbackChain[] = "-N KEELSON-FORWARD";
constexpr char kFallbackJump[] = "-A FORWARD -j KEELSON-FORWARD";
constexpr char kFallbackRule[] = "-A KEELSON-FORWARD ";

bool Lists(const Rules& listed, const std::string& rule) {
  return std::find(listed.begin(), listed.end(), rule) != listed.end();
}

Rules StartingWith(const Rules& listed, const std::string& prefix) {
  Rules found;
  std::copy_if(listed.begin(), listed.end(), std::back_inserter(found),
               [&prefix](const std::string& rule) { return rule.starts_with(prefix); });
  return found;
}

// Replaces the "-A" of a listed rule.
std::string WithAction(const char* action, const std::string& rule) {
  return action + rule.substr(2);
}

// The engine drops what crosses its bridges, but consults the chain DOCKER-USER first.
Rules UserRules(const Interfaces& interfaces, bool has_tunnel) {
  const auto rule = [](const std::string& from, const std::string& to, const char* match = "") {
    return absl::StrCat("-A DOCKER-USER -i ", from, " -o ", to, match, kOwnAccept);
  };
  Rules rules = {rule(interfaces.vxlan, interfaces.bridge),
                 rule(interfaces.bridge, interfaces.vxlan)};
  // The engine lets the containers of its other bridges reach each other's published ports, too.
  for (const char* const other : {"docker0", "br-+"}) {
    rules.push_back(
        rule(interfaces.bridge, other, " -m conntrack --ctstate DNAT ! --ctorigdst 127.0.0.0/8"));
    rules.push_back(rule(other, interfaces.bridge, " -m conntrack --ctstate RELATED,ESTABLISHED"));
  }
  if (!has_tunnel) return rules;
  const std::string& tunnel = interfaces.tunnel;
  // The last rule lets this host relay between two others.
  rules.insert(rules.end(), {rule(tunnel, interfaces.bridge), rule(interfaces.bridge, tunnel),
                             rule(tunnel, tunnel)});
  return rules;
}

Rules FallbackRemoval(const Rules& listed) {
  Rules commands;
  for (const std::string& jump : StartingWith(listed, kFallbackJump)) {
    commands.push_back(WithAction("-D", jump));
  }
  if (Lists(listed, kFallbackChain)) {
    commands.insert(commands.end(), {"-F KEELSON-FORWARD", "-X KEELSON-FORWARD"});
  }
  return commands;
}

// The engine names a bridge "br-" and twelve digits of the network's id.
bool IsEngineBridge(const std::string& name) {
  return name == "docker0" || (name.size() == 15 && name.starts_with("br-") &&
                               name.find_first_not_of("0123456789abcdef", 3) == std::string::npos);
}

}  // namespace

EngineFirewall::EngineFirewall(Commands& commands, Interfaces interfaces, uint16_t dns_port)
    : commands_(commands), interfaces_(std::move(interfaces)), dns_port_(dns_port) {}

std::vector<std::string> EngineFirewall::Reconcile(const NetworkState& state) {
  std::vector<std::string> problems;
  const auto collect = [&problems](const absl::Status& status) {
    if (!status.ok()) problems.emplace_back(ToStd(status.message()));
  };
  changed_iptables_ = false;
  has_tunnel_ = state.tunnel.has_value();
  // This listing names every table. `list tables` would first read the elements of all sets.
  const std::string tables = commands_.Run({"nft", "list", "chains"}, "").value_or("");
  const bool has_engine_table = absl::StrContains(tables, absl::StrCat(" ip ", kEngineTable, " {"));
  const Lines listed = ListIptables("filter");
  if (has_engine_table) {
    backend_ = Backend::kNftables;
  } else if (!StartingWith(listed, "-N DOCKER").empty() || Lists(listed, kFallbackChain)) {
    backend_ = Backend::kIptables;
  }
  const bool flushed = backend_ == Backend::kIptables && !HasEngineRules(listed);
  collect(RestoreIptables("filter", MissingUserRules(listed)));
  collect(RestoreIptables("filter", flushed ? FallbackChanges(listed) : FallbackRemoval(listed)));
  // The queries may pass without these rules. The agent's probe reports it if they do not.
  RestoreIptables("filter", DnsRuleChanges(listed, state.subnet)).IgnoreError();
  const bool lost_table = backend_ == Backend::kNftables && !has_engine_table;
  if ((flushed || lost_table) && !state.engine_networks.empty()) {
    problems.push_back(absl::StrCat("Docker's firewall rules were removed, and the network ",
                                    state.engine_networks.front(), " needs them: restart Docker"));
  }
  for (const std::string& device : {interfaces_.vxlan, interfaces_.tunnel}) {
    if (device == interfaces_.tunnel && !has_tunnel_) continue;
    if (backend_ == Backend::kIptables)
      collect(RestoreIptables("raw", MissingRawRules(state.subnet, device)));
    if (has_engine_table) collect(OpenEngineTable(state.subnet, device));
    if (absl::StrContains(tables, absl::StrCat(" inet ", kFirewalldTable, " {")))
      collect(JoinFirewalldZone(device));
  }
  return problems;
}

void EngineFirewall::Remove() {
  for (const char* const table : {"filter", "raw"}) {
    const Lines listed = ListIptables(table);
    Lines commands = FallbackRemoval(listed);
    for (const std::string& rule : listed) {
      if (rule.ends_with(kOwnAccept)) commands.push_back(WithAction("-D", rule));
    }
    RestoreIptables(table, commands).IgnoreError();
  }
}

// Without a working iptables, the engine has no rules in it either.
EngineFirewall::Lines EngineFirewall::ListIptables(const char* table) {
  const std::string listed =
      commands_.Run({"iptables", "-w", "5", "-t", table, "-S"}, "").value_or("");
  return absl::StrSplit(listed, '\n');
}

// Runs the commands as one transaction.
absl::Status EngineFirewall::RestoreIptables(const char* table, const Lines& commands) {
  if (commands.empty()) return absl::OkStatus();
  const std::string input =
      absl::StrCat("*", table, "\n", absl::StrJoin(commands, "\n"), "\nCOMMIT\n");
  const auto done = commands_.Run({"iptables-restore", "-w", "5", "--noflush"}, input);
  changed_iptables_ |= done.ok();
  return done.status();
}

EngineFirewall::Lines EngineFirewall::MissingUserRules(const Lines& listed) const {
  Lines commands;
  if (!Lists(listed, "-N DOCKER-USER")) return commands;
  for (const std::string& rule : UserRules(interfaces_, has_tunnel_)) {
    if (!Lists(listed, rule)) commands.push_back(WithAction("-I", rule));
  }
  return commands;
}

// A container's query is input to the host, which ufw drops by default.
EngineFirewall::Lines EngineFirewall::DnsRuleChanges(const Lines& listed,
                                                     const Subnet& subnet) const {
  Lines missing, commands;
  const Lines input = StartingWith(listed, "-A INPUT ");
  if (input.empty() && !Lists(listed, "-P INPUT DROP")) return commands;
  for (const char* const protocol : {"udp", "tcp"}) {
    missing.push_back(absl::StrCat("-A INPUT -s ", subnet.Text(), " -d ", subnet.gateway().Text(),
                                   "/32 -i ", interfaces_.bridge, " -p ", protocol, " -m ",
                                   protocol, " --dport ", dns_port_, kOwnAccept));
  }
  for (const std::string& rule : input) {
    // The host may have had another subnet or port.
    if (rule.ends_with(kOwnAccept) && std::erase(missing, rule) == 0 &&
        absl::StrContains(rule, absl::StrCat("/32 -i ", interfaces_.bridge, " ")))
      commands.push_back(WithAction("-D", rule));
  }
  for (const std::string& rule : missing) commands.push_back(WithAction("-I", rule));
  return commands;
}

// From version 28, the engine drops packets to a container unless they come from the bridge or from
// a trusted device. A network that an engine before 28.2 has created trusts no device, even after
// an upgrade of the engine.
EngineFirewall::Lines EngineFirewall::MissingRawRules(const Subnet& subnet,
                                                      const std::string& device) {
  const std::string own =
      absl::StrCat("-A PREROUTING -d ", subnet.Text(), " -i ", device, kOwnAccept);
  const std::string trusted = absl::StrCat("/32 -i ", device, " -j ACCEPT");
  const std::string from_outside = absl::StrCat(" ! -i ", interfaces_.bridge, " ");
  for (const std::string& rule : StartingWith(ListIptables("raw"), "-A PREROUTING ")) {
    if (rule == own || rule.ends_with(trusted)) break;
    if (absl::StrContains(rule, from_outside) && rule.ends_with(" -j DROP"))
      return {WithAction("-I", own)};
  }
  return {};
}

// After a flush, the creation of any network restores the engine's jumps, but only a restart of
// the engine restores the rules of an existing bridge. Docker 28 has moved them to DOCKER-FORWARD.
bool EngineFirewall::HasEngineRules(const Lines& listed) const {
  const auto has_rule = [&](const char* chain) {
    return !StartingWith(listed, absl::StrCat("-A ", chain, " -i ", interfaces_.bridge, " "))
                .empty();
  };
  return Lists(listed, kUserJump) &&
         (has_rule("FORWARD") ||
          (Lists(listed, "-A FORWARD -j DOCKER-FORWARD") && has_rule("DOCKER-FORWARD")));
}

// These rules stand in for the engine's: containers reach each other and the outside, but not the
// engine's other bridges, and the outside reaches only published ports.
EngineFirewall::Lines EngineFirewall::FallbackRules() {
  const std::string& bridge = interfaces_.bridge;
  Lines rules;
  const auto add = [&rules](const auto&... words) {
    rules.push_back(absl::StrCat(kFallbackRule, words...));
  };
  add("-o ", bridge, " -m conntrack --ctstate RELATED,ESTABLISHED,DNAT -j ACCEPT");
  add("-i ", interfaces_.vxlan, " -o ", bridge, " -j ACCEPT");
  if (has_tunnel_) {
    for (const std::string& to : {bridge, interfaces_.tunnel})
      add("-i ", interfaces_.tunnel, " -o ", to, " -j ACCEPT");
  }
  const auto links = commands_.Run({"ip", "-json", "link", "show", "type", "bridge"}, "");
  const JsonValue bridges = ParseJson(links.value_or("[]")).value_or(JsonValue::Array());
  for (const JsonValue& other : bridges.items) {
    const std::string name = other.TextOf("ifname");
    if (IsEngineBridge(name)) add("-i ", bridge, " -o ", name, " -j DROP");
  }
  add("-i ", bridge, " -j ACCEPT");
  add("-o ", bridge, " -j DROP");
  return rules;
}

EngineFirewall::Lines EngineFirewall::FallbackChanges(const Lines& listed) {
  Lines commands;
  const Lines wanted = FallbackRules();
  if (StartingWith(listed, kFallbackRule) != wanted) {
    commands.emplace_back(":KEELSON-FORWARD - [0:0]");  // creates or empties the chain
    commands.insert(commands.end(), wanted.begin(), wanted.end());
  }
  // The operator's rules in DOCKER-USER keep their precedence, also if that jump returns later.
  const Lines forward = StartingWith(listed, "-A FORWARD ");
  const auto user = std::find(forward.begin(), forward.end(), kUserJump);
  const auto own = std::find(forward.begin(), forward.end(), kFallbackJump);
  const bool is_too_early = user != forward.end() && own < user;
  if (own == forward.end() || is_too_early) {
    const auto position = user == forward.end() ? 1 : user - forward.begin() + 2;
    commands.push_back(absl::StrCat("-I FORWARD ", position, " -j KEELSON-FORWARD"));
  }
  if (is_too_early)
    commands.push_back(WithAction("-D", kFallbackJump));  // It deletes the first one.
  return commands;
}

// Docker's nftables backend has no chain like DOCKER-USER. It drops what comes to an unpublished
// port from another device, and has the rule that MissingRawRules describes. Docker removes our
// rules whenever it rewrites a chain, and that event brings them back.
absl::Status EngineFirewall::OpenEngineTable(const Subnet& subnet, const std::string& device) {
  const std::string accept = absl::StrCat("iifname \"", device, "\" accept");
  std::string insertions;
  const auto open_if_it_has = [&](const std::string& chain, const std::string& drop) {
    const std::string listed =
        commands_.Run({"nft", "list", "chain", "ip", kEngineTable, chain}, "").value_or("");
    const std::string rule = absl::StrCat("ip daddr ", subnet.Text(), " ", accept);
    if (!absl::StrContains(listed, drop) || absl::StrContains(listed, rule)) return;
    absl::StrAppend(&insertions, "insert rule ip ", kEngineTable, " ", chain, " ", rule,
                    " comment \"keelson\"\n");
  };
  open_if_it_has("filter-forward-in__" + interfaces_.bridge, "drop");
  // Docker's list of trusted devices never has the tunnel.
  open_if_it_has("raw-PREROUTING", device == interfaces_.tunnel
                                       ? "iifname != "
                                       : absl::StrCat("iifname != \"", interfaces_.bridge, "\""));
  if (insertions.empty()) return absl::OkStatus();
  return commands_.Run({"nft", "-f", "-"}, insertions).status();
}

// The engine puts its bridges into the zone "docker". A zone that the operator has chosen for the
// device is kept. firewall-cmd is slow, so it runs only if the device is in no zone.
absl::Status EngineFirewall::JoinFirewalldZone(const std::string& device) {
  const auto listed = commands_.Run({"nft", "list", "table", "inet", kFirewalldTable}, "");
  if (!listed.ok() || absl::StrContains(*listed, absl::StrCat("\"", device, "\""))) {
    return absl::OkStatus();
  }
  const auto joined =
      commands_.Run({"firewall-cmd", "--zone=docker", "--change-interface=" + device}, "");
  if (joined.ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "firewalld blocks ", device, " (", joined.status().message(),
      "): restart Docker, which creates the zone docker, or put the device into the zone trusted"));
}

}  // namespace keelson::net
