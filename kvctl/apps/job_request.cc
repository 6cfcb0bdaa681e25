#include "kvctl/apps/job_request.h"

#include <filesystem>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/compose/dotenv.h"
#include "cluster/compose/overrides.h"
#include "cluster/compose/text.h"
#include "cluster/compose/words.h"
#include "cluster/control/apps/job_preparation.h"
#include "kvctl/apps/image_mounts.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/second_writers.h"
#include "kvctl/apps/target.h"
#include "kvctl/apps/up_request.h"

namespace keelson::kvctl {
namespace {

using NameAndValue = std::pair<std::string, std::string>;

std::optional<std::string> IfGiven(const ParsedFlags& flags, const std::string& name) {
  return flags.Given(name) ? std::optional(flags.String(name)) : std::nullopt;
}

absl::Status ReadEnvironment(const Invocation& invocation, control::JobRequest* request) {
  compose::Variables variables;
  for (const std::string& path : invocation.flags().List("env-from-file")) {
    const compose::Variables known = ProjectVariables(invocation);
    const auto text = compose::ReadText(*compose::DiskFiles(invocation.in()), path);
    const absl::Status status =
        text.ok() ? compose::ReadVariables(*text, compose::LookupIn(known), &variables)
                  : text.status();
    if (!status.ok()) return absl::InvalidArgumentError(absl::StrCat(path, ": ", status.message()));
  }
  request->environment.assign(variables.begin(), variables.end());
  for (const std::string& variable : ProgramVariables(invocation)) {
    request->environment.push_back(NameAndValue(absl::StrSplit(variable, absl::MaxSplits('=', 1))));
  }
  return absl::OkStatus();
}

absl::Status ReadEntrypoint(const Invocation& invocation, control::JobRequest* request) {
  const auto text = IfGiven(invocation.flags(), "entrypoint");
  if (!text) return absl::OkStatus();
  request->entrypoint.emplace(1, *text);
  if (!invocation.is_compose()) return absl::OkStatus();
  KEELSON_TRY_VALUE(split, compose::SplitCommand(*text));
  if (!split.words.empty()) request->entrypoint = split.words;
  request->drop_command = true;
  return absl::OkStatus();
}

absl::StatusOr<control::JobRequest> JobRequestOf(const Invocation& invocation,
                                                 std::vector<std::string> command) {
  using Mode = control::JobRequest::Mode;
  const ParsedFlags& flags = invocation.flags();
  control::JobRequest request{
      .command = std::move(command),
      .user = IfGiven(flags, "user"),
      .working_dir = IfGiven(flags, "workdir"),
      .cap_add = flags.List("cap-add"),
      .cap_drop = flags.List("cap-drop"),
      .container_name = flags.String("name"),
      .publish_ports = flags.Bool("service-ports") || flags.Given("publish"),
      .use_aliases = flags.Bool("use-aliases"),
      .input = flags.Bool("interactive"),
      .keep = invocation.is_compose() && !flags.Bool("rm"),
      .idle_input = invocation.is_compose() && flags.Bool("interactive")};
  if (!flags.Bool("detach"))
    request.mode = WantsTerminal(invocation) ? Mode::kTerminal : Mode::kAttached;
  if (flags.Bool("service-ports") && flags.Given("publish")) {
    return absl::InvalidArgumentError("--service-ports cannot be combined with --publish");
  }
  for (const std::string& label : flags.List("label")) {
    if (label.find('=') == std::string::npos)
      return absl::InvalidArgumentError("--label: give NAME=VALUE");
    const NameAndValue parts = absl::StrSplit(label, absl::MaxSplits('=', 1));
    request.labels[parts.first] = parts.second;
  }
  absl::Status status = ReadEnvironment(invocation, &request);
  status.Update(ReadEntrypoint(invocation, &request));
  if (!status.ok()) return status;
  return request;
}

absl::Status OverrideService(const ParsedFlags& flags, const std::string& service,
                             compose::Project* project) {
  std::error_code ignored;
  const std::string directory = std::filesystem::current_path(ignored).string();
  absl::Status status;
  for (const std::string& mount : flags.List("volume")) {
    status.Update(compose::AddMount(service, mount, directory, project));
  }
  if (flags.Given("publish"))
    status.Update(compose::SetPorts(service, flags.List("publish"), project));
  return status;
}

absl::StatusOr<model::ApplicationSpec> PrepareFromProject(const Session& session,
                                                          const std::string& service,
                                                          compose::Project project) {
  const Invocation& invocation = session.invocation();
  const ParsedFlags& flags = invocation.flags();
  const model::VolumeSpecs own_volumes = VolumesOfFile(project);
  KEELSON_TRY(OverrideService(flags, service, &project));
  auto package = PackProject(invocation, project);
  if (!package.ok()) return absl::InvalidArgumentError(package.status().message());
  KEELSON_TRY(CheckImageMounts(session, package->application));
  control::ServiceNames started = {service};
  if (!flags.Bool("no-deps"))
    started = control::SelectedServices(package->application, {service}, {});
  WarnOfSecondWriters(invocation, FindSecondWriters(session, *package, started));
  KEELSON_TRY_VALUE(images, ImageOptionsOf(flags));
  KEELSON_TRY_VALUE(orphans, OrphansToRemove(session, project));
  std::set<std::string> borrowed;
  for (const auto& [name, volume] : package->application.volumes) {
    if (!own_volumes.contains(name)) borrowed.insert(name);
  }
  return control::PrepareJob(session.context(), {.package = *std::move(package),
                                                 .service = service,
                                                 .images = images,
                                                 .start_dependencies = !flags.Bool("no-deps"),
                                                 .removed = std::move(orphans),
                                                 .borrowed_volumes = std::move(borrowed)})
      .Get();
}

bool NeedsProject(const Invocation& invocation) {
  constexpr const char* kFlags[] = {"volume", "publish", "build", "pull", "remove-orphans"};
  return invocation.is_compose() ||
         absl::c_any_of(kFlags, [&](const char* name) { return invocation.flags().Given(name); });
}

}  // namespace

absl::StatusOr<control::JobRequest> PrepareJobRequest(const Session& session,
                                                      const std::string& service,
                                                      std::vector<std::string> command) {
  const Invocation& invocation = session.invocation();
  auto request = JobRequestOf(invocation, std::move(command));
  if (!request.ok()) return request;
  if (!NeedsProject(invocation)) {
    const auto app = ProjectName(invocation);
    if (!app.ok()) return absl::InvalidArgumentError(app.status().message());
    request->service = {*app, service};
    KEELSON_TRY_VALUE(stored, control::ReadApplication(session.context(), *app).Get());
    const model::Release* const release = stored.ActiveRelease();
    if (release != nullptr && release->application.services.contains(service)) return request;
    // With -p alone, the compose file of this directory may be that of another application.
    if (invocation.flags().Given("project-name") && !invocation.flags().Given("file"))
      return request;
  }
  auto project = LoadProject(invocation, {service});
  // StartJob reports that the service is unknown.
  if (!project.ok() && !NeedsProject(invocation)) return request;
  if (!project.ok()) return absl::InvalidArgumentError(project.status().message());
  request->service = {model::AppId(project->name), service};
  KEELSON_TRY_VALUE(application, PrepareFromProject(session, service, *std::move(project)));
  request->application = std::move(application);
  return request;
}

}  // namespace keelson::kvctl
