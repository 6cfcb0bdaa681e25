// lock and elect: what is held is given back at the end, and at a signal.
#include <algorithm>
#include <mutex>
#include <optional>
#include <ostream>
#include <stop_token>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "base/try.h"
#include "client/keelson/recipes/election.h"
#include "client/keelson/recipes/fence.h"
#include "client/keelson/recipes/lease_session.h"
#include "client/keelson/recipes/lock.h"
#include "kvctl/cli/command.h"
#include "kvctl/locks/program.h"
#include "kvctl/output/text.h"

namespace keelson::kvctl {
namespace {

using client::recipes::Election;
using client::recipes::LeaderObserver;
using client::recipes::LeaseSession;
using client::recipes::Lock;
using Kind = FlagSpec::Kind;

// Ends when a signal asks for it or when the session is lost. Then the program has to end, too,
// with all that it has started: nothing of it may run when somebody else holds the claim.
class Ending {
 public:
  explicit Ending(absl::Duration ttl) : ttl_(ttl) {}

  // The claim is held for as long as the program takes to end.
  void Stop() { Begin(ttl_); }
  // A tenth of the TTL is left (lease_session.h); then others may hold the claim.
  void Lose() { Begin(ttl_ / 10); }

  std::stop_token token() const { return stop_.get_token(); }
  void Wait() { over_.Wait(absl::InfiniteDuration()); }

  // Runs `words` until all of their process group have ended. They are told to end when this does.
  absl::StatusOr<int> Run(const std::vector<std::string>& words,
                          const std::vector<std::string>& variables) {
    // If kvctl dies, the last renewal was at most a third of the TTL ago.
    KEELSON_TRY_VALUE(
        started, Program::Start(
                     words, {.variables = variables, .end_leftovers = true, .patience = ttl_ / 2}));
    {
      const std::lock_guard lock(mutex_);
      program_ = started.get();
      if (over_.IsSet()) program_->End(patience_);
    }
    const int code = started->Wait();
    const std::lock_guard lock(mutex_);
    program_ = nullptr;
    return code;
  }

 private:
  void Begin(absl::Duration patience) {
    stop_.request_stop();
    const std::lock_guard lock(mutex_);
    over_.Set();
    patience_ = std::min(patience_, patience);
    if (program_ != nullptr) program_->End(patience);
  }

  const absl::Duration ttl_;
  std::stop_source stop_;
  Event over_;
  std::mutex mutex_;  // guards what follows
  absl::Duration patience_ = absl::InfiniteDuration();
  Program* program_ = nullptr;
};

absl::Status Failed(const absl::Status& status) {
  return client::WithOutcome(status, client::Outcome::kFailed);
}

struct Claiming {
  Invocation& invocation;
  Ending& ending;
  LeaseSession& session;
  std::vector<std::string> program;
};

// As shells, env and timeout say it.
constexpr int kNoSuchProgram = 127;
constexpr int kNotExecutable = 126;

ExitCode NotStarted(const Invocation& invocation, const absl::Status& status) {
  invocation.Report(Failed(status));
  return static_cast<ExitCode>(absl::IsNotFound(status) ? kNoSuchProgram : kNotExecutable);
}

// What to do with what is held: run the program, or wait for the end. Then the exit code.
ExitCode Hold(Claiming& claiming, const client::recipes::Fence& fence) {
  if (claiming.program.empty()) {
    claiming.ending.Wait();
  } else {
    const auto lease = static_cast<uint64_t>(claiming.session.lease());
    const auto code =
        claiming.ending.Run(claiming.program, {absl::StrCat("ETCD_LOCK_KEY=", fence.key()),
                                               absl::StrCat("KEELSON_LOCK_TOKEN=", fence.token()),
                                               absl::StrCat("KEELSON_LEASE=", LeaseText(lease))});
    if (!code.ok()) return NotStarted(claiming.invocation, code.status());
    if (claiming.session.Lost().ok()) return static_cast<ExitCode>(*code);
  }
  const absl::Status lost = claiming.session.Lost();
  if (lost.ok()) return kOk;
  claiming.invocation.err() << "kvctl: " << fence.key() << " was lost while it was held\n";
  return claiming.invocation.Report(Failed(lost));
}

// Starts a session and calls `run` with it; a signal ends it from now on.
ExitCode WithSession(Invocation& invocation, const std::vector<std::string>& program,
                     ExitCode (*run)(Claiming&)) {
  const int64_t ttl = invocation.flags().Int("ttl");
  if (ttl <= 0) return invocation.Misused("--ttl: give a number of seconds");
  Ending ending(absl::Seconds(ttl));
  const Stop::Listener listener(invocation.stop(), [&ending] { ending.Stop(); });
  KVCTL_TRY_VALUE(invocation, session,
                  LeaseSession::Start(invocation.client(),
                                      {.ttl = ttl, .on_lost = [&ending] { ending.Lose(); }}));
  Claiming claiming{invocation, ending, *session, program};
  const ExitCode code = run(claiming);
  const absl::Status closed = session->Lost().ok() ? session->Close() : absl::OkStatus();
  session.reset();
  if (closed.ok()) return code;
  invocation.err() << "kvctl: the lease could not be revoked, and expires in " << ttl
                   << " s: " << std::string(closed.message()) << "\n";
  return code == kOk ? kFailed : code;
}

// Not acquired. After a signal there is nothing to say.
ExitCode NotHeld(Claiming& claiming, const absl::Status& status) {
  Invocation& invocation = claiming.invocation;
  if (absl::IsCancelled(status)) return kFailed;
  if (!absl::IsDeadlineExceeded(status) || !invocation.flags().Given("wait")) {
    return invocation.Report(status);
  }
  invocation.err() << "kvctl: another client holds " << invocation.arguments()[0]
                   << "; gave up after "
                   << absl::FormatDuration(invocation.flags().Duration("wait")) << "\n";
  return kUnavailable;
}

client::recipes::WaitOptions WaitFor(const Claiming& claiming) {
  client::recipes::WaitOptions wait{.stop = claiming.ending.token()};
  const ParsedFlags& flags = claiming.invocation.flags();
  if (flags.Given("wait")) wait.timeout = flags.Duration("wait");
  return wait;
}

ExitCode HoldLock(Claiming& claiming) {
  Lock lock(claiming.session, claiming.invocation.arguments()[0]);
  const absl::Status held = lock.Acquire(WaitFor(claiming));
  if (!held.ok()) return NotHeld(claiming, held);
  const client::recipes::Fence fence = lock.fence();
  if (claiming.program.empty()) {
    claiming.invocation.writer().Show(
        {.plain = fence.key() + "\n",
         .json = JsonObject()
                     .Raw("key", JsonBase64(fence.key()))
                     .Int("token", fence.token())
                     .Int("lease", claiming.session.lease())
                     .Text("lease_hex", LeaseText(claiming.session.lease()))
                     .Done()});
    claiming.invocation.out().flush();
  }
  return Hold(claiming, fence);
}

ExitCode RunLock(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, program, invocation.TakeProgram());
  const std::vector<std::string>& arguments = invocation.arguments();
  if (program.empty()) {
    // etcdctl's way: without a --, where no word of the program looks like a flag.
    program.assign(arguments.begin() + 1, arguments.end());
  } else if (arguments.size() != 1) {
    return invocation.Misused("lock takes one name, and a program after --");
  }
  return WithSession(invocation, program, HoldLock);
}

void ShowLeader(Invocation& invocation, const std::string& key,
                const std::optional<client::recipes::Leader>& leader) {
  Answer answer{.plain = leader ? absl::StrCat(key, key.empty() ? "" : "\n", leader->value, "\n")
                                : "(nobody)\n"};
  JsonObject json;
  json.Bool("elected", leader.has_value());
  if (leader) json.Raw("value", JsonBase64(leader->value)).Int("revision", leader->mod_revision);
  answer.json = json.Done();
  invocation.writer().Show(answer);
  invocation.out().flush();
}

ExitCode HoldOffice(Claiming& claiming) {
  Invocation& invocation = claiming.invocation;
  const std::string& value = invocation.arguments()[1];
  Election election(claiming.session, invocation.arguments()[0]);
  const absl::Status leads = election.Campaign(value, WaitFor(claiming));
  if (!leads.ok()) return NotHeld(claiming, leads);
  const client::recipes::Fence fence = election.fence();
  if (claiming.program.empty()) {
    ShowLeader(
        invocation, fence.key(),
        client::recipes::Leader{.value = value, .fence = fence, .mod_revision = fence.token()});
  }
  return Hold(claiming, fence);
}

ExitCode Listen(Invocation& invocation) {
  std::stop_source stop;
  const Stop::Listener listener(invocation.stop(), [&stop] { stop.request_stop(); });
  LeaderObserver observer(invocation.client(), invocation.arguments()[0]);
  while (true) {
    const auto leader = observer.Next({.stop = stop.get_token()});
    if (absl::IsCancelled(leader.status())) return kOk;
    if (!leader.ok()) return invocation.Report(Failed(leader.status()));
    ShowLeader(invocation, "", *leader);
    if (!invocation.out().good()) return kOk;  // there is nobody to tell; Run says so
  }
}

ExitCode RunElect(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, program, invocation.TakeProgram());
  const bool listens = invocation.flags().Bool("listen");
  if (invocation.arguments().size() != (listens ? 1 : 2)) {
    return invocation.Misused(
        listens ? "elect --listen takes one name"
                : "elect takes the name of the election and this candidate's value");
  }
  return listens ? Listen(invocation) : WithSession(invocation, program, HoldOffice);
}

std::vector<FlagSpec> ClaimFlags() {
  return {{.name = "ttl",
           .kind = Kind::kInt,
           .value_name = "SECONDS",
           .help = "time until the cluster releases it after a crash",
           .fallback = "10"},
          {.name = "wait",
           .kind = Kind::kDuration,
           .value_name = "TIME",
           .help = "exit with 4 after waiting this long"}};
}

}  // namespace

std::vector<Command> ClaimCommands() {
  std::vector<FlagSpec> elect_flags = ClaimFlags();
  elect_flags.push_back({.name = "listen",
                         .help = "print each leader without being a candidate",
                         .fallback = "false",
                         .short_name = "l"});
  return {{.name = "lock",
           .arguments = "NAME [-- PROGRAM [WORD...]]",
           .summary = "Hold a lock, while a program runs or until stopped",
           .details =
               R"(The command waits for the lock. It then prints the lock's key and holds the lock
until a signal, or runs PROGRAM and exits with its code (127 if PROGRAM does not exist). If this
machine crashes, the cluster releases the lock after --ttl. `etcdctl lock` and the Lock service use
the same locks.

PROGRAM and its children form a process group, which does not outlive the lock. The group gets
SIGTERM if kvctl is stopped or killed, if the lock is lost, or if PROGRAM exits before its
children. SIGKILL follows after --ttl seconds, or in time before another client can get a lost
lock. Only then does kvctl release the lock. Use `setsid DAEMON` for a daemon that must keep
running.

PROGRAM finds the key in ETCD_LOCK_KEY, its create revision in KEELSON_LOCK_TOKEN, and the lease in
KEELSON_LEASE. A transaction with create("KEY") = "TOKEN" writes only while the lock is held.
)",
           .examples =
               R"(  kvctl lock backup -- ./backup.sh            one at a time in the whole cluster
  kvctl lock backup --wait 10s -- ./backup.sh skip the run if the lock stays taken
)",
           .flags = ClaimFlags(),
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunLock},
          {.name = "elect",
           .arguments = "NAME VALUE [-- PROGRAM [WORD...]]",
           .summary = "Take part in an election, or follow it",
           .details =
               R"(The command waits until it is elected, and prints its key and VALUE, which
identifies the leader to other clients. It leads until a signal, or while PROGRAM runs, as `kvctl
lock` does. With --listen, it prints the VALUE of each new leader. etcd's clients can take part in
the same elections.
)",
           .examples = R"(  kvctl elect scheduler 10.0.0.1:7000 -- ./schedule
  kvctl elect scheduler --listen
)",
           .flags = elect_flags,
           .min_arguments = 1,
           .max_arguments = -1,
           .run = RunElect}};
}

}  // namespace keelson::kvctl
