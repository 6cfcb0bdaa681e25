// tune: settings for the store, or for the databases of an application.
#include <ostream>
#include <sstream>

#include "absl/algorithm/container.h"
#include "base/json.h"
#include "cluster/control/cluster_reader.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"
#include "kvctl/tune/databases.h"
#include "kvctl/tune/store.h"

namespace keelson::kvctl {
namespace {

std::string TuningsJson(const std::vector<DatabaseTuning>& tunings) {
  JsonArray services;
  for (const DatabaseTuning& tuning : tunings) {
    JsonArray settings;
    for (const auto& [key, value, reason] : tuning.settings)
      settings.Raw(
          JsonObject().Text("key", key).Text("value", value).Text("reason", reason).Done());
    services.Raw(JsonObject()
                     .Text("service", tuning.service)
                     .Text("basis", tuning.basis)
                     .Raw("settings", settings.Done())
                     .Raw("remarks", ToJson(JsonValue::Texts(tuning.remarks)))
                     .Done());
  }
  return JsonObject().Raw("services", services.Done()).Done();
}

// `input` stands for the standard input, which can be read only once.
absl::StatusOr<compose::Project> Load(const Invocation& invocation, const std::string& input,
                                      bool interpolate) {
  compose::Options options = LoadOptionsOf(invocation.flags(), invocation.environment());
  options.interpolate = options.check_consistency = options.read_service_files = interpolate;
  if (interpolate) {
    options.services = invocation.arguments();
  } else {
    options.profiles = {"*"};
  }
  std::istringstream in(input);
  return compose::Load(options, *compose::DiskFiles(in));
}

ExitCode RunTune(Invocation& invocation) {
  const std::vector<std::string>& named = invocation.arguments();
  if (!invocation.flags().Bool("databases") && named.empty() && !SelectsProject(invocation.flags()))
    return TuneStore(invocation);
  std::ostringstream input;
  if (absl::c_linear_search(invocation.flags().List("file"), "-")) input << invocation.in().rdbuf();
  KVCTL_PARSE_VALUE(invocation, project, Load(invocation, input.str(), /*interpolate=*/true));
  PrintNotices(invocation, project);
  KVCTL_PARSE_VALUE(invocation, package,
                    compose::Pack(project, *compose::DiskFiles(invocation.in())));
  // Databases with a stated size need no cluster.
  auto tunings = TuneDatabases(package.application, {});
  if (!tunings.ok()) {
    const Session session(invocation);
    const auto view = control::ReadCluster(session.context()).Get();
    tunings = view.ok() ? TuneDatabases(package.application, *view) : view.status();
  }
  if (!tunings.ok()) return invocation.Report(control::Refused(tunings.status()));
  std::erase_if(*tunings, [&named](const auto& one) {
    return !named.empty() && !absl::c_linear_search(named, one.service);
  });
  if (tunings->size() < std::max<size_t>(named.size(), 1))
    return invocation.Misused(
        "only services with an image of PostgreSQL, MySQL, MariaDB, Redis or Valkey can be tuned");
  KeepVariables(Load(invocation, input.str(), /*interpolate=*/false).value_or(compose::Project()),
                &*tunings);
  invocation.writer().Show({.plain = OverrideFileOf(*tunings), .json = TuningsJson(*tunings)});
  return kOk;
}

}  // namespace

std::vector<Command> TuneCommands() {
  return {
      {.name = "tune",
       .arguments = "[SERVICE...]",
       .summary = "Print settings that fit the store or a database to its machine",
       .details =
           R"(Without arguments, the command measures the members' disks and links, and prints flags for kvd.
With --databases, a compose file or services, it prints an override file for PostgreSQL, MySQL and
Redis that fits their reservation or their host. It applies nothing, and never weakens durability.
)",
       .examples = "  kvctl tune\n  kvctl tune --databases > tuned.yaml\n",
       .flags = WithProjectFlags(
           {{"databases", FlagSpec::Kind::kBool, "", "Tune the databases of the compose file"}}),
       .max_arguments = -1,
       .run = RunTune}};
}

}  // namespace keelson::kvctl
