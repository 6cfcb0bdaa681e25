#include "kvctl/help.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "kvctl/output/table.h"

namespace keelson::kvctl {
namespace {

constexpr char kIntroduction[] =
    R"(kvctl manages a Keelson cluster, and any store that speaks etcd's v3 API.
Usage: kvctl [GLOBAL FLAGS] COMMAND [ARGUMENTS AND FLAGS]

)";

constexpr char kFurtherHelp[] = R"(
kvctl help COMMAND   explains a command, with examples; begin with put or up
kvctl help TOPIC     describes the commands of a topic; `all` covers every one
kvctl help flags     lists global flags, variables, formats and exit codes
)";

constexpr char kConventions[] = R"(
A flag takes precedence over the environment, and the environment over the profile.
  KVCTL_ENDPOINTS, KVCTL_OUTPUT, ...   KVCTL_ and the name of a global flag
  NO_COLOR                             turns colours off

Exit codes:
  0  The command succeeded.
  1  The command failed, an endpoint is unhealthy, or the output could not be written.
  2  The command line or the input is wrong. Nothing was sent.
  3  The key, lease, member, user or role does not exist.
  4  No member responded in time. The request had no effect, so it can be retried.
  5  The outcome of a write is unknown. Read before you retry.

The formats simple and json are those of etcdctl: plain lines, and one JSON value a line with keys
and values in base64. yaml has the same values, and fields prints one field a line. Only a terminal
gets colours, progress bars, and tables that are wrapped to its width.

Commands and flags are those of etcdctl, with three differences. ETCDCTL_ variables are not read.
`get` exits with 3 if its single key is missing. `member list` and `endpoint` print tables unless
-o or KVCTL_OUTPUT selects another format.
)";

struct Topic {
  const char* name;
  const char* words;  // the first word of each of its commands
};

constexpr Topic kTopics[] = {
    {"deploy", "up plan down rollout scale config build pull push create compose convert"},
    {"observe", "ui ls ps why logs events stats images port webhook"},
    {"containers", "exec run jobs cp start stop restart kill pause unpause wait rm"},
    {"traffic", "ingress cert dns entry service ambassador network template"},
    {"data", "volume volumes backup-target cluster"},
    {"hosts", "init node upgrade rebalance tunnel"},
    {"keys", "get put del txn watch tree history diff revert compact lease lock elect zk"},
    {"store", "doctor top member endpoint move-leader alarm defrag check tune"},
    {"transfer", "snapshot backup export import follow make-mirror"},
    {"access", "login token identity ca auth user role share"},
    {"client", "profile completion version"},
};

std::vector<const Command*> CommandsOf(const Topic& topic) {
  std::vector<const Command*> commands;
  for (const absl::string_view word : absl::StrSplit(topic.words, ' ')) {
    for (const Command& command : AllCommands()) {
      if (command.name.substr(0, command.name.find(' ')) == word) commands.push_back(&command);
    }
  }
  return commands;
}

std::string FlagLeft(const FlagSpec& flag) {
  std::string text = flag.short_name.empty() ? "    " : absl::StrCat("-", flag.short_name, ", ");
  absl::StrAppend(&text, "--", flag.name);
  if (flag.kind != FlagSpec::Kind::kBool) absl::StrAppend(&text, " ", flag.value_name);
  return text;
}

void PrintFlags(const std::vector<FlagSpec>& flags, std::ostream& out) {
  size_t width = 0;
  for (const FlagSpec& flag : flags) {
    if (!flag.hidden) width = std::max(width, DisplayWidth(FlagLeft(flag)));
  }
  for (const FlagSpec& flag : flags) {
    if (flag.hidden) continue;
    std::string left = FlagLeft(flag);
    left.resize(width, ' ');
    out << "  " << left << "  " << flag.help;
    const bool tell_default = !flag.fallback.empty() && flag.kind != FlagSpec::Kind::kBool;
    if (tell_default) out << " (default " << flag.fallback << ")";
    out << "\n";
  }
}

void PrintList(const std::vector<const Command*>& commands, std::ostream& out) {
  size_t width = 0;
  for (const Command* command : commands) width = std::max(width, command->name.size());
  for (const Command* command : commands) {
    std::string name = command->name;
    name.resize(width, ' ');
    out << "  " << name << "  " << command->summary << "\n";
  }
}

}  // namespace

const Command* FindCommand(const std::string& name) {
  for (const Command& command : AllCommands()) {
    if (command.name == name || (!name.empty() && command.alias == name)) return &command;
  }
  return nullptr;
}

bool IsGroup(const std::string& name) {
  const auto& all = AllCommands();
  return std::any_of(all.begin(), all.end(), [&name](const Command& command) {
    return absl::StartsWith(command.name, name + " ");
  });
}

void PrintOverview(std::ostream& out) {
  constexpr size_t kScreenWidth = 80;
  Table topics({"TOPIC", "COMMANDS"});
  for (const Topic& topic : kTopics) topics.Row({topic.name, topic.words});
  out << kIntroduction;
  topics.Print(/*colour=*/false, out, kScreenWidth);
  out << kFurtherHelp;
}

bool PrintTopicHelp(const std::string& name, std::ostream& out) {
  if (name == "flags") {
    out << "Global flags:\n";
    PrintFlags(GlobalFlags(), out);
    out << kConventions;
    return true;
  }
  bool found = false;
  for (const Topic& topic : kTopics) {
    if (name != "all" && name != topic.name) continue;
    out << (found ? "\n" : "") << topic.name << ":\n";
    PrintList(CommandsOf(topic), out);
    found = true;
  }
  return found;
}

bool PrintGroupHelp(const std::string& group, std::ostream& out) {
  if (!IsGroup(group)) return false;
  std::vector<const Command*> members;
  for (const Command& command : AllCommands()) {
    if (absl::StartsWith(command.name, group + " ")) members.push_back(&command);
  }
  out << "Usage: kvctl " << group << " COMMAND\n\nCommands:\n";
  PrintList(members, out);
  out << "\nkvctl help " << members.front()->name << " explains that command.\n";
  return true;
}

void PrintCommandHelp(const Command& command, std::ostream& out) {
  // What follows -- is the program's.
  std::string usage = command.name + (command.arguments.empty() ? "" : " ") + command.arguments;
  if (!command.flags.empty()) usage.insert(std::min(usage.find(" [-- "), usage.size()), " [FLAGS]");
  out << "Usage: kvctl " << usage << "\n\n" << command.summary << ".\n";
  if (!command.details.empty()) out << "\n" << command.details;
  if (!command.alias.empty()) out << "\nAlso: kvctl " << command.alias << "\n";
  if (!command.flags.empty()) {
    out << "\nFlags:\n";
    PrintFlags(command.flags, out);
  }
  if (!command.examples.empty()) out << "\nExamples:\n" << command.examples;
  out << "\nGlobal flags, environment and exit codes: kvctl help flags\n";
}

}  // namespace keelson::kvctl
