// service ls, inspect, watch, config: the registry as users read it.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/routes/registry.h"
#include "cluster/model/codec.h"
#include "cluster/registry/layouts.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/services/commands.h"
#include "kvctl/services/live_sources.h"

namespace keelson::kvctl {
namespace {

using registry::Instance;

std::string HealthText(const Instance& instance) {
  return instance.problem.value_or(instance.leader ? "healthy, leader" : "healthy");
}

ExitCode RunServiceLs(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  Answer answer{.columns = {"SERVICE", "HEALTHY", "SOURCE", "TAGS"}};
  JsonArray array;
  for (const auto& [service, instances] : registry::CatalogOf(view)) {
    std::set<std::string> sources, tags;
    int64_t healthy = 0;
    for (const Instance& one : instances) {
      sources.insert(SourceName(one.source));
      tags.insert(one.tags.begin(), one.tags.end());
      healthy += one.problem ? 0 : 1;
    }
    answer.rows.push_back({service, absl::StrCat(healthy, "/", instances.size()),
                           absl::StrJoin(sources, ", "), absl::StrJoin(tags, ", ")});
    absl::StrAppend(&answer.plain, EscapeMessage(service), "\n");
    array.Raw(JsonObject()
                  .Text("service", service)
                  .Int("healthy", healthy)
                  .Uint("instances", instances.size())
                  .Raw("sources", model::EncodeText(sources))
                  .Raw("tags", model::EncodeText(tags))
                  .Done());
  }
  answer.json = JsonObject().Raw("services", array.Done()).Done();
  invocation.writer().Show(answer);
  for (const auto& [key, report] : view.records().Of<model::ForeignReport>()) {
    for (const std::string& problem : report.problems)
      invocation.err() << key.scope << ": " << EscapeMessage(problem) << "\n";
  }
  session.WarnIfStale();
  return session.ListingExitCode();
}

ExitCode RunServiceInspect(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, selector, registry::Selector::Parse(invocation.arguments()[0]));
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  registry::Catalog catalog = registry::CatalogOf(view);
  Answer answer{.columns = {"ID", "ADDRESS", "PUBLISHED", "HOST", "TAGS", "META", "HEALTH"},
                .json = InstancesJson(catalog, selector)};
  for (const Instance& one : catalog[selector.service]) {
    if (!selector.Matches(one)) continue;
    answer.rows.push_back(
        {one.id, one.address.ToString(), one.published ? one.published->ToString() : "-",
         one.host.value_or("-"), absl::StrJoin(one.tags, ", "),
         absl::StrJoin(one.meta, ", ", absl::PairFormatter("=")), HealthText(one)});
    if (!one.problem) absl::StrAppend(&answer.plain, EscapeMessage(one.outside().ToString()), "\n");
  }
  session.WarnIfStale();
  if (answer.rows.empty()) {
    invocation.err() << "kvctl: " << EscapeMessage(invocation.arguments()[0])
                     << " has no instance; `kvctl service ls` lists the services\n";
    return kNotFound;
  }
  invocation.writer().Show(answer);
  return session.ListingExitCode();
}

using InstancesById = std::map<std::pair<std::string, std::string>, Instance>;

void ShowInstanceChanges(Invocation& invocation, const InstancesById& before,
                         const InstancesById& now) {
  const auto show = [&invocation](const char* event, const Instance& one, const std::string& note) {
    const std::string line =
        absl::StrCat(event, " ", one.service, " ", one.id, " ", one.address.ToString(), note);
    invocation.writer().Show(
        {.plain = EscapeMessage(line) + "\n",
         .json = JsonObject().Text("event", event).Raw("instance", ToJson(one)).Done()});
  };
  for (const auto& [id, one] : before) {
    if (!now.contains(id)) show("removed", one, "");
  }
  for (const auto& [id, one] : now) {
    if (before.contains(id) && before.at(id) == one) continue;
    show(before.contains(id) ? "changed" : "added", one, " " + HealthText(one));
  }
  invocation.out().flush();
}

ExitCode RunServiceWatch(Invocation& invocation) {
  std::optional<registry::Selector> selector;
  if (!invocation.arguments().empty()) {
    KVCTL_PARSE_VALUE(invocation, parsed, registry::Selector::Parse(invocation.arguments()[0]));
    selector = parsed;
  }
  LiveSources sources(invocation, {{}, registry::WatchedKeys::Registry::kWith});
  if (const absl::Status started = sources.Start(); !started.ok()) return sources.Conclude(started);
  InstancesById shown;
  for (absl::StatusOr<bool> changed = true; invocation.out().good(); changed = sources.Poll()) {
    if (!changed.ok()) return sources.Conclude(changed.status());
    if (!*changed) continue;
    InstancesById now;
    for (const auto& [service, instances] : registry::CatalogOf(sources.keys().view())) {
      for (const Instance& one : instances) {
        if (!selector || selector->Matches(one)) now[{service, one.id}] = one;
      }
    }
    ShowInstanceChanges(invocation, shown, now);
    shown = std::move(now);
  }
  return kFailed;
}

ExitCode RunServiceConfig(Invocation& invocation) {
  const ParsedFlags& flags = invocation.flags();
  control::RegistryChange change;
  for (const registry::Layout& layout : registry::kLayouts) {
    if (flags.Given(layout.name)) change.exports[layout.name] = flags.String(layout.name);
  }
  if (flags.Given("meta-variables")) change.meta_variables = flags.Bool("meta-variables");
  KVCTL_TRY_VALUE(
      invocation, access,
      change.exports.empty() ? client::AccessStatus() : invocation.client().access().Status());
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, setting,
                  control::ConfigureRegistry(session.context(), change, access.enabled).Get());
  invocation.writer().Show(
      {.plain = absl::StrCat("registrator: ", setting.registrator.value_or("off"),
                             "\nskydns: ", setting.skydns.value_or("off"),
                             "\nmeta-variables: ", setting.meta_variables ? "true" : "false", "\n"),
       .json = model::EncodeText(setting)});
  return kOk;
}

Command ServiceConfigCommand() {
  using Kind = FlagSpec::Kind;
  return {
      .name = "service config",
      .summary = "Export the registry as keys, for CoreDNS and confd",
      .details =
          R"(An export keeps one key for each healthy instance, and deletes only the keys that it has written.
Without flags, the command prints the setting. A change needs an admin.
)",
      .examples =
          "  kvctl service config --skydns on\n  kvctl service config --registrator /backends\n",
      .flags = {{"registrator", Kind::kString, "on|off|PREFIX", "Export in Registrator's layout"},
                {"skydns", Kind::kString, "on|off|PREFIX",
                 "Export in the layout of SkyDNS and CoreDNS"},
                {"meta-variables", Kind::kBool, "",
                 "Publish all SERVICE_* variables of containers as metadata"}},
      .run = RunServiceConfig};
}

}  // namespace

std::vector<Command> ServiceCommands() {
  return {
      {.name = "service ls",
       .summary = "List the services of the registry",
       .details =
           R"(The registry has the services of applications, containers that were started with SERVICE_NAME, and
programs that have registered. DNS knows each as NAME.service.keelson.
)",
       .examples = "  kvctl service ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunServiceLs},
      {.name = "service inspect",
       .arguments = "[TAG.]SERVICE",
       .summary = "List the instances of a service",
       .details = "The oldest healthy instance is the leader. -o simple prints only the healthy "
                  "addresses.\n",
       .examples =
           "  kvctl service inspect shop-web\n  kvctl service inspect leader.orders-db -o simple\n",
       .min_arguments = 1,
       .max_arguments = 1,
       .default_output = OutputFormat::kTable,
       .run = RunServiceInspect},
      {.name = "service watch",
       .arguments = "[[TAG.]SERVICE]",
       .summary = "Follow the changes of the registry",
       .details = "The command prints the present instances, and then one line for each change "
                  "until Ctrl-C.\n",
       .examples = "  kvctl service watch orders-db -o json\n",
       .max_arguments = 1,
       .run = RunServiceWatch},
      ServiceConfigCommand()};
}

}  // namespace keelson::kvctl
