// run: a program in a container of its own, made as a service says.
#include <sys/random.h>

#include <ostream>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/model/keys.h"
#include "cluster/schedule/service.h"
#include "kvctl/apps/application_store.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/seats.h"

namespace keelson::kvctl {
namespace {

// What belongs to the service as such: its names, its ports, how many there are.
constexpr const char* kOfTheService[] = {"container_name", "depends_on", "deploy", "expose",
                                         "healthcheck",    "hostname",   "links",  "ports",
                                         "post_start",     "pre_stop",   "restart"};

std::string NewId(const std::string& service) {
  unsigned char random[4] = {};
  // Without luck the number is 0: then the store refuses a second one.
  (void)!getrandom(random, sizeof(random), 0);
  const absl::string_view bytes(reinterpret_cast<const char*>(random), sizeof(random));
  return absl::StrCat(service, "-run-", absl::BytesToHexString(bytes));
}

JsonValue SpecOf(const Invocation& invocation, JsonValue spec,
                 const std::vector<std::string>& words, bool terminal) {
  const ParsedFlags& flags = invocation.flags();
  for (const char* key : kOfTheService) spec.Remove(key);
  if (JsonValue* const networks = spec.Find("networks")) {
    for (auto& [name, use] : networks->members) use = JsonValue::Object();
  }
  if (!words.empty()) spec.Set("command", JsonValue::Texts(words));
  if (flags.Given("entrypoint")) {
    spec.Set("entrypoint", JsonValue::Texts({flags.String("entrypoint")}));
  }
  if (flags.Given("user")) spec.Set("user", JsonValue::Text(flags.String("user")));
  if (flags.Given("workdir")) spec.Set("working_dir", JsonValue::Text(flags.String("workdir")));
  JsonValue environment = JsonValue::Object();
  if (const JsonValue* const known = spec.Find("environment")) environment = *known;
  for (const std::string& one : flags.List("env")) {
    const size_t equals = std::min(one.find('='), one.size());
    environment.Set(one.substr(0, equals),
                    JsonValue::Text(one.substr(std::min(equals + 1, one.size()))));
  }
  spec.Set("environment", std::move(environment));
  const bool attached = !flags.Bool("detach");
  spec.Set("tty", JsonValue::Bool(terminal));
  spec.Set("stdin_open", JsonValue::Bool(attached));
  // Its input ends with ours.
  spec.Set("stdin_once", JsonValue::Bool(attached));
  return spec;
}

absl::StatusOr<model::Run> RunOf(const Invocation& invocation, const std::string& app,
                                 const std::vector<std::string>& words, bool terminal) {
  const std::string& service = invocation.arguments()[0];
  const auto stored = ReadApplication(invocation.client().kv(), app);
  if (!stored.ok()) return stored.status();
  const JsonValue* const application = stored->application();
  if (application == nullptr) {
    return client::WithOutcome(
        absl::NotFoundError(absl::StrCat("there is no application ", app, " yet: `kvctl up`")),
        client::Outcome::kFailed);
  }
  std::vector<std::string> names;
  for (const auto& [name, spec] : application->MembersOf("services")) {
    names.push_back(name);
    if (name != service) continue;
    const JsonValue none = JsonValue::Object();
    const JsonValue* const networks = application->Find("networks");
    const JsonValue* const volumes = application->Find("volumes");
    return model::Run{
        .spec = SpecOf(invocation, spec, words, terminal),
        .networks = schedule::NetworksOf(spec, networks != nullptr ? *networks : none),
        .volumes = schedule::VolumesOf(spec, volumes != nullptr ? *volumes : none)};
  }
  return client::WithOutcome(
      absl::NotFoundError(
          absl::StrCat(app, " has no service ", service, "; it has ", absl::StrJoin(names, ", "))),
      client::Outcome::kFailed);
}

// Until its container is there, or can't be made.
absl::StatusOr<RunningSeat> AwaitContainer(Invocation& invocation, const std::string& app,
                                           const std::string& id) {
  Event interrupted;
  const Stop::Listener listener(invocation.stop(), [&interrupted] { interrupted.Set(); });
  std::string told;
  ClusterReader cluster(invocation.client(), app);
  while (!interrupted.Wait(absl::Milliseconds(100))) {
    const auto view = cluster.Read();
    if (!view.ok()) return view.status();
    std::string now;
    for (const auto& [name, container] : view->containers()) {
      if (!container.allocation || container.allocation->service != id || !container.state)
        continue;
      const model::State& state = *container.state;
      const bool begun = state.phase == model::Phase::kRunning ||
                         state.phase == model::Phase::kComplete ||
                         (state.phase == model::Phase::kFailed && !state.container.empty());
      if (begun) return SeatsOf(*view, app, {id}).front();
      if (state.failing) return absl::FailedPreconditionError(state.message);
      now = state.message;
    }
    const auto found = view->apps().find(app);
    if (found != view->apps().end() && found->second.status) {
      for (const model::Waiting& one : found->second.status->waiting) {
        if (one.service == id) now = one.reason;
      }
    }
    if (now != told && !now.empty()) invocation.err() << now << "\n" << std::flush;
    told = now;
  }
  return client::WithOutcome(absl::CancelledError("interrupted"), client::Outcome::kFailed);
}

// The container lives as long as its key, and that as long as this process.
absl::StatusOr<int> RunAttached(Invocation& invocation, const std::string& app,
                                const std::string& id, const model::Run& run, bool terminal) {
  constexpr int64_t kTtlSeconds = 20;
  const auto tls = TlsToHosts(invocation);
  if (!tls.ok()) return tls.status();
  const client::Leases leases = invocation.client().leases();
  const auto lease = leases.Grant(kTtlSeconds);
  if (!lease.ok()) return lease.status();
  const auto keeper = leases.KeepAlive(*lease);
  const auto put = invocation.client().kv().Put(model::RunKey(app, id), model::ToJson(run),
                                                {.lease = lease->id});
  if (!put.ok()) return put.status();
  absl::StatusOr<int> code = 0;
  const auto seat = AwaitContainer(invocation, app, id);
  if (seat.ok()) {
    api::HostClient hosts(*tls);
    // Not destroyed: a thread may yet wait for input on its behalf.
    auto* const program =
        hosts
            .Exec(
                seat->host,
                {.container = seat->container, .terminal = terminal, .input = true, .attach = true})
            .release();
    code = Converse(invocation, *program, terminal);
  } else {
    code = seat.status();
  }
  (void)leases.Revoke(lease->id);
  return code;
}

ExitCode RunRun(Invocation& invocation) {
  const auto words = invocation.TakeProgram();
  if (!words.ok()) return invocation.Misused(std::string(words.status().message()));
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const ParsedFlags& flags = invocation.flags();
  const bool detach = flags.Bool("detach");
  const bool terminal = !detach && invocation.in_is_terminal() && invocation.out_is_terminal() &&
                        !flags.Bool("no-tty");
  const auto run = RunOf(invocation, *app, *words, terminal);
  if (!run.ok()) return invocation.Report(run.status());
  const std::string id = NewId(invocation.arguments()[0]);
  if (!detach) EndProcess(invocation, RunAttached(invocation, *app, id, *run, terminal));
  const auto put = invocation.client().kv().Put(model::RunKey(*app, id), model::ToJson(*run));
  if (!put.ok()) return invocation.Report(put.status());
  invocation.out() << id << "\n";
  invocation.err() << "`kvctl logs " << id << "` shows what it says; `kvctl rm " << id
                   << "` removes it\n";
  return kOk;
}

ExitCode RunRemove(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  for (const std::string& id : invocation.arguments()) {
    const auto gone =
        invocation.client().kv().Delete(client::KeyRange::Key(model::RunKey(*app, id)));
    if (!gone.ok()) return invocation.Report(gone.status());
    if (gone->deleted == 0) {
      return invocation.Report(client::WithOutcome(
          absl::NotFoundError(absl::StrCat("there is no run ", id, " in ", *app,
                                           " (`kvctl del KEY` deletes a key of the store)")),
          client::Outcome::kFailed));
    }
  }
  return kOk;
}

std::vector<FlagSpec> RunFlags() {
  std::vector<FlagSpec> flags = ProgramFlags();
  flags.insert(flags.begin(),
               {.name = "detach",
                .help = "don't wait for its end; the container stays until it is removed",
                .fallback = "false",
                .short_name = "d"});
  flags.push_back({.name = "entrypoint",
                   .kind = FlagSpec::Kind::kString,
                   .value_name = "PROGRAM",
                   .help = "in place of the image's"});
  flags.push_back(TakenFlag("rm", FlagSpec::Kind::kBool, "true"));
  flags.push_back(TakenFlag("no-deps", FlagSpec::Kind::kBool, "true"));
  return WithProjectFlags(std::move(flags));
}

}  // namespace

std::vector<Command> RunCommands() {
  return {
      {.name = "run",
       .arguments = "SERVICE [PROGRAM ARGUMENT...]",
       .summary = "Run a program once, in a container of its own like that of a service",
       .details =
           R"(With the image, files, volumes, networks and environment of the service, on a host that fits. It gets
no ports and none of the service's names. Its exit code is kvctl's, and the container goes with it.
)",
       .examples = "  kvctl run web ./manage.py migrate\n"
                   "  kvctl run -T db pg_dump -h db -U postgres > dump.sql\n",
       .flags = RunFlags(),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunRun},
      {.name = "rm",
       .arguments = "RUN...",
       .summary = "Remove the container of `kvctl run -d`",
       .details = "With what it said.\n",
       .examples = "  kvctl rm web-run-5f3a9c01\n",
       .flags = WithProjectFlags({}),
       .min_arguments = 1,
       .max_arguments = -1,
       .run = RunRemove}};
}

}  // namespace keelson::kvctl
