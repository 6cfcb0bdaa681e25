// ps, ls: what runs where.
#include <ostream>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/json.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

using model::Phase;
using model::State;

// After a restore from an older backup, or into an empty store.
constexpr char kForgotten[] =
    "the store does not know this application: `kvctl up` makes it known again, without a restart "
    "of what is unchanged, and `kvctl down` ends it";

std::string StatusText(const model::ContainerView& container, bool host_is_live) {
  if (!host_is_live) return "lost with its host";
  if (!container.state) return "is asked for";
  const State& state = *container.state;
  if (!container.allocation && state.forgotten.empty()) return "is being removed";
  std::string text = model::PhaseName(state.phase);
  if (state.phase == Phase::kRunning) text = state.ready ? "ready" : "running";
  if (state.phase == Phase::kFailed || state.phase == Phase::kComplete) {
    absl::StrAppend(&text, " (", state.exit_code, ")");
  }
  const std::string age = AgeOf(state.since);
  if (!age.empty()) absl::StrAppend(&text, ", ", age);
  if (!state.message.empty()) absl::StrAppend(&text, ": ", state.message);
  return text;
}

std::string PortsText(const JsonValue& spec) {
  std::vector<std::string> ports;
  for (const JsonValue& port : spec.ItemsOf("ports")) {
    const std::string address = port.TextOf("host_ip");
    const int64_t published = port.IntOf("published");
    if (published == 0) continue;
    ports.push_back(absl::StrCat(address, address.empty() ? "" : ":", published, "->",
                                 port.IntOf("target"), "/", port.TextOf("protocol", "tcp")));
  }
  return absl::StrJoin(ports, ", ");
}

bool IsLive(const model::ClusterView& view, const std::string& host) {
  const auto found = view.hosts().find(host);
  return found != view.hosts().end() && found->second.live;
}

void AddRow(const model::ContainerName& name, const model::ContainerView& container, bool live,
            Answer* answer, JsonArray* array) {
  model::Allocation allocation;
  if (container.allocation) {
    allocation = *container.allocation;
  } else {
    // All that is left of it is "APP/SERVICE/SLOT".
    const std::vector<std::string> seat = absl::StrSplit(container.state->seat, '/');
    if (seat.size() == 3) allocation.service = seat[1];
    if (seat.size() == 3 && !absl::SimpleAtoi(seat[2], &allocation.slot)) allocation.slot = 0;
  }
  const std::string status = StatusText(container, live);
  answer->rows.push_back({allocation.service, std::to_string(allocation.slot), name.host, status,
                          PortsText(allocation.spec), allocation.spec.TextOf("image")});
  JsonObject object;
  object.Text("id", name.id)
      .Text("service", allocation.service)
      .Int("slot", allocation.slot)
      .Text("host", name.host)
      .Text("status", status)
      .Bool("ready", live && container.state && container.state->ready)
      .Text("image", allocation.spec.TextOf("image"));
  if (container.state) object.Raw("state", model::ToJson(*container.state));
  array->Raw(object.Done());
}

ExitCode RunPs(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const auto view = ReadCluster(invocation.client(), *app);
  if (!view.ok()) return invocation.Report(view.status());
  const auto found = view->apps().find(*app);
  const bool forgotten = found == view->apps().end() && view->names_by_app().contains(*app);
  if (found == view->apps().end() && !forgotten) {
    return invocation.Report(
        client::WithOutcome(absl::NotFoundError(absl::StrCat("there is no application ", *app,
                                                             "; `kvctl ls` lists those there are")),
                            client::Outcome::kFailed));
  }
  Answer answer{.columns = {"SERVICE", "NO", "HOST", "STATUS", "PORTS", "IMAGE"}};
  JsonArray containers;
  for (const auto& [name, container] : view->containers()) {
    const bool ours = container.allocation ? container.allocation->app == *app
                                           : container.state->seat.starts_with(*app + "/");
    if (ours) AddRow(name, container, IsLive(*view, name.host), &answer, &containers);
  }
  model::Status status{.message = kForgotten};
  if (!forgotten) status = found->second.status.value_or(model::Status());
  for (const model::Waiting& waiting : status.waiting) {
    answer.rows.push_back(
        {waiting.service, std::to_string(waiting.slot), "-", "waits: " + waiting.reason, "", ""});
  }
  answer.json = JsonObject()
                    .Text("application", *app)
                    .Raw("rollout", model::ToJson(status))
                    .Raw("containers", containers.Done())
                    .Done();
  invocation.writer().Show(answer);
  TellAge(invocation);
  if (!status.message.empty()) invocation.err() << *app << ": " << status.message << "\n";
  return kOk;
}

ExitCode RunLs(Invocation& invocation) {
  const auto view = ReadCluster(invocation.client());
  if (!view.ok()) return invocation.Report(view.status());
  Answer answer{.columns = {"APPLICATION", "STATUS", "RELEASE", "CONTAINERS"}};
  JsonArray array;
  std::set<std::string> names;
  for (const auto& [name, app] : view->apps()) names.insert(name);
  for (const auto& [name, containers] : view->names_by_app()) names.insert(name);
  for (const std::string& name : names) {
    const auto app = view->apps().find(name);
    const bool forgotten = app == view->apps().end();
    const model::Status status =
        forgotten ? model::Status() : app->second.status.value_or(model::Status());
    const std::string step = forgotten ? "forgotten" : model::StepName(status.step);
    size_t all = 0, ready = 0;
    for (const auto* const one : view->ContainersOf(name)) {
      if (!one->second.allocation) continue;
      ++all;
      if (one->second.state && one->second.state->ready && IsLive(*view, one->first.host)) ++ready;
    }
    if (forgotten && all == 0) continue;
    answer.rows.push_back(
        {name, step, std::to_string(status.release), absl::StrCat(ready, " of ", all, " ready")});
    absl::StrAppend(&answer.plain, name, "\n");
    array.Raw(JsonObject()
                  .Text("application", name)
                  .Text("status", step)
                  .Int("release", status.release)
                  .Uint("containers", all)
                  .Uint("ready", ready)
                  .Done());
  }
  answer.json = JsonObject().Raw("applications", array.Done()).Done();
  invocation.writer().Show(answer);
  TellAge(invocation);
  return kOk;
}

}  // namespace

std::vector<Command> PsCommands() {
  return {
      {.name = "ps",
       .arguments = "",
       .summary = "List the containers of an application, and what keeps others from running",
       .details =
           "Of the compose file in this directory, or of -p NAME. Each line that waits says for "
           "what.\n",
       .examples = "  kvctl ps\n  kvctl ps -p shop -o json\n",
       .flags = WithProjectFlags({}),
       .default_output = OutputFormat::kTable,
       .run = RunPs},
      {.name = "ls",
       .arguments = "",
       .summary = "List the applications of the cluster",
       .details =
           "With how far their last roll-out has come. One that is forgotten runs although the\n"
           "store does not know it: `kvctl ps -p NAME` says what to do.\n",
       .examples = "  kvctl ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunLs}};
}

}  // namespace keelson::kvctl
