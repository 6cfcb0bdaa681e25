// What a sub-command is, and what it gets to run with.
#pragma once

#include <iosfwd>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/keelson/client.h"
#include "kvctl/cli/exit_code.h"
#include "kvctl/cli/flags.h"
#include "kvctl/cli/stop.h"
#include "kvctl/output/writer.h"

namespace keelson::control {
struct ClusterSnapshot;
}

namespace keelson::kvctl {

// Whose command line a run has. Docker Compose exits with 1 after every error.
enum class Dialect { kKvctl, kCompose };

// The process's surroundings, given from outside so that tests can be one.
struct Environment {
  std::istream* in;
  std::ostream* out;
  std::ostream* err;
  bool in_is_terminal = false;
  bool out_is_terminal = false;
  bool err_is_terminal = false;
  // Environment variables that matter: those beginning with KVCTL_, and NO_COLOR, HOME,
  // XDG_CONFIG_HOME; ETCDCTL_ENDPOINTS, to tell that it is not read.
  std::map<std::string, std::string> variables = {};
  // All of them, for compose files.
  std::map<std::string, std::string> all_variables = {};
  // Hears of signals. Null: there are none.
  Stop* stop = nullptr;
  Dialect dialect = Dialect::kKvctl;
  std::optional<size_t> out_width = {};  // in characters, if `out` is a terminal
  // The console sets this for its listings; see control::Context.
  std::shared_ptr<const control::ClusterSnapshot> snapshot = {};
};

// The client of a run, with the members it talks to.
struct Connection {
  client::Client& client;
  std::vector<std::string> endpoints;
  std::string password = {};  // of the client's user, also if it was typed
};

// One run of a command. The client connects when first used.
class Invocation {
 public:
  Invocation(const Environment& environment, ParsedFlags flags, Connection connection,
             Writer& writer)
      : environment_(environment),
        flags_(std::move(flags)),
        connection_(std::move(connection)),
        writer_(writer) {}

  const ParsedFlags& flags() const { return flags_; }
  const std::vector<std::string>& arguments() const { return flags_.arguments(); }
  // What follows "--", taken from the arguments.
  absl::StatusOr<std::vector<std::string>> TakeProgram() { return flags_.TakeProgram(); }
  client::Client& client() const { return connection_.client; }
  const std::vector<std::string>& endpoints() const { return connection_.endpoints; }
  const std::string& password() const { return connection_.password; }
  Writer& writer() const { return writer_; }
  std::istream& in() const { return *environment_.in; }
  std::ostream& out() const { return *environment_.out; }
  std::ostream& err() const { return *environment_.err; }
  bool in_is_terminal() const { return environment_.in_is_terminal; }
  bool out_is_terminal() const { return environment_.out_is_terminal; }
  bool err_is_terminal() const { return environment_.err_is_terminal; }
  const Environment& environment() const { return environment_; }
  bool is_compose() const { return environment_.dialect == Dialect::kCompose; }
  // Signals; a listener keeps them from ending the process.
  Stop& stop() { return environment_.stop != nullptr ? *environment_.stop : nobody_; }

  // Prints a failure with what to do about it; the exit code for it.
  ExitCode Report(const absl::Status& status) const;
  // Prints what is wrong with the command line.
  ExitCode Misused(const std::string& what) const;

 private:
  const Environment& environment_;
  ParsedFlags flags_;
  const Connection connection_;
  Writer& writer_;
  Stop nobody_;
};

// The counterparts of base/try.h for a function that returns an ExitCode. The TRY macros pass an
// error to Invocation::Report, and KVCTL_PARSE_VALUE passes it to Invocation::Misused.
#define KVCTL_TRY(invocation, ...)                                  \
  do {                                                              \
    const absl::Status kvctl_tried = (__VA_ARGS__);                 \
    if (!kvctl_tried.ok()) return (invocation).Report(kvctl_tried); \
  } while (false)

#define KVCTL_TRY_VALUE(invocation, name, ...)                                 \
  auto name##_result = (__VA_ARGS__);                                          \
  if (!name##_result.ok()) return (invocation).Report(name##_result.status()); \
  auto name = *std::move(name##_result)

#define KVCTL_PARSE_VALUE(invocation, name, ...)                                \
  auto name##_result = (__VA_ARGS__);                                           \
  if (!name##_result.ok())                                                      \
    return (invocation).Misused(std::string(name##_result.status().message())); \
  auto name = *std::move(name##_result)

struct Command {
  std::string name;            // "get", or "lease grant" for a member of a group
  std::string arguments = {};  // "KEY [RANGE_END]"
  std::string summary;         // one line, for lists
  std::string details = {};    // paragraphs, for its own help
  std::string examples = {};   // runnable lines with what they do
  std::vector<FlagSpec> flags = {};
  int min_arguments = 0;
  int max_arguments = 0;  // -1: any number
  std::string alias = {};
  OutputFormat default_output = OutputFormat::kSimple;
  ExitCode (*run)(Invocation&) = nullptr;
  bool asks_members = true;
};

// Returns a command that takes exactly `count` arguments.
inline Command FixedCommand(const char* name, const char* arguments, int count, const char* summary,
                            ExitCode (*run)(Invocation&)) {
  return {.name = name,
          .arguments = arguments,
          .summary = summary,
          .min_arguments = count,
          .max_arguments = count,
          .run = run};
}

// Every command, in the order of the help.
const std::vector<Command>& AllCommands();

// One function for each family, each in the file of that family.
std::vector<Command> KvCommands();
std::vector<Command> TxnCommands();
std::vector<Command> WatchCommands();
std::vector<Command> LeaseCommands();
std::vector<Command> MemberCommands();
std::vector<Command> EndpointCommands();
std::vector<Command> AlarmCommands();
std::vector<Command> SnapshotCommands();
std::vector<Command> BackupCommands();

std::vector<Command> TreeCommands();
std::vector<Command> ZooKeeperCommands();
std::vector<Command> DiffCommands();
std::vector<Command> HistoryCommands();
std::vector<Command> RevertCommands();
std::vector<Command> ClaimCommands();
std::vector<Command> TransferCommands();
std::vector<Command> MirrorCommands();
std::vector<Command> CheckCommands();
std::vector<Command> TopCommands();
std::vector<Command> DoctorCommands();
std::vector<Command> IdentityCommands();
std::vector<Command> AuthCommands();
std::vector<Command> UserCommands();
std::vector<Command> RoleCommands();
std::vector<Command> ProfileCommands();
std::vector<Command> ConfigCommands();
std::vector<Command> ConvertCommands();
std::vector<Command> TuneCommands();
std::vector<Command> UiCommands();
std::vector<Command> CompletionCommands();

// Global flags whose names some commands have for something else: a compose file's --profile, a
// container's --user. There the global one is called --cluster-NAME, which is taken everywhere.
inline constexpr const char* kSharedFlags[] = {"profile", "user"};
inline constexpr char kClusterPrefix[] = "cluster-";

// The flags that every command takes.
const std::vector<FlagSpec>& GlobalFlags();

}  // namespace keelson::kvctl
