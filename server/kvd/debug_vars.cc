#include "server/kvd/debug_vars.h"

#include <algorithm>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json_value.h"
#include "base/logger.h"
#include "server/api/json_codec.h"
#include "server/kvd/flag_table.h"
#include "server/kvd/process_stats.h"
#include "server/node/node.h"

namespace keelson::server {
namespace {

std::string_view StateOf(const NodeStatus& status) {
  if (status.is_leader) return "StateLeader";
  return status.leader.IsNone() ? "StateCandidate" : "StateFollower";
}

constexpr std::string_view kSecretFlag = "zookeeper-super-digest";

// A member's identity, its TLS files and the flags for one start are not shared.
bool IsSharedFlag(const FlagSection& section, const Flag& flag) {
  constexpr std::string_view kSharedSections[] = {"Limits", "Maintenance", "HTTP", "ZooKeeper"};
  constexpr std::string_view kSharedFlags[] = {"data-dir",
                                               "wal-dir",
                                               "listen-metrics-urls",
                                               "metrics",
                                               "heartbeat-interval",
                                               "election-timeout",
                                               "snapshot-catchup-entries",
                                               "strict-reconfig-check",
                                               "max-learners",
                                               "auto-promote",
                                               "auth-token",
                                               "auth-token-ttl",
                                               "bcrypt-cost",
                                               "audit-log",
                                               "audit-log-calls"};
  return std::count(std::begin(kSharedSections), std::end(kSharedSections), section.title) > 0 ||
         std::count(std::begin(kSharedFlags), std::end(kSharedFlags), flag.name) > 0;
}

std::string SharedFlagsJson(const KvdFlags& flags) {
  JsonValue json = JsonValue::Object();
  for (const FlagSection& section : FlagSections()) {
    for (const Flag& flag : section.flags) {
      const auto given = flags.given_values.find(std::string(flag.name));
      if (given == flags.given_values.end() || !IsSharedFlag(section, flag)) continue;
      json.Set(flag.name, flag.name == kSecretFlag ? JsonValue() : JsonValue::Text(given->second));
    }
  }
  return ToJson(json);
}

// The page needs no login.
std::vector<std::string> CommandLineWithoutSecret() {
  std::vector<std::string> words = ReadCommandLine();
  for (size_t i = 0; i < words.size(); ++i) {
    if (words[i].find(kSecretFlag) == std::string::npos) continue;
    if (const size_t equals = words[i].find('='); equals != std::string::npos) {
      words[i].replace(equals, std::string::npos, "=REDACTED");
    } else if (i + 1 < words.size()) {
      words[i + 1] = "REDACTED";
    }
  }
  return words;
}

}  // namespace

std::string DebugVarsText(const Node& node, const KvdFlags& flags) {
  const NodeStatus status = node.status();
  const ProcessStats process = ReadProcessStats();
  const std::string arguments = absl::StrJoin(CommandLineWithoutSecret(), ",",
                                              [](std::string* text, const std::string& argument) {
                                                absl::StrAppend(text, JsonQuote(argument));
                                              });
  return absl::StrCat(
      "{\"cmdline\":[", arguments, "],\"file_descriptor_limit\":", process.max_fds,
      ",\"memstats\":{\"Sys\":", process.virtual_bytes, ",\"HeapSys\":", process.resident_bytes,
      "},\"raft.status\":{\"id\":", JsonQuote(Hex(status.member.value())),
      ",\"term\":", status.term.value(), ",\"commit\":", status.commit.value(),
      ",\"applied\":", status.applied.value(), ",\"lead\":", JsonQuote(Hex(status.leader.value())),
      ",\"raftState\":", JsonQuote(StateOf(status)),
      "},\"keelson.shared_flags\":", SharedFlagsJson(flags), "}\n");
}

}  // namespace keelson::server
