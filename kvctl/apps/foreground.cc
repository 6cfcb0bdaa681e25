#include "kvctl/apps/foreground.h"

#include <ostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/try.h"
#include "cluster/control/containers/attachment.h"
#include "cluster/control/deploy/service_selection.h"
#include "kvctl/apps/container_lines.h"
#include "kvctl/apps/log_output.h"
#include "kvctl/apps/remote_terminal.h"
#include "kvctl/apps/target.h"

namespace keelson::kvctl {
namespace {

using control::AttachmentOptions;
using control::ServiceNames;

// In kvctl's own `up`, --attach is a switch.
std::vector<std::string> AttachedByFlag(const Invocation& invocation) {
  return invocation.is_compose() ? invocation.flags().List("attach") : std::vector<std::string>();
}

ServiceNames LoggedServices(const Invocation& invocation, const compose::Project& project,
                            const ServiceNames& named, const ServiceNames& started) {
  const ParsedFlags& flags = invocation.flags();
  const std::vector<std::string> attached = AttachedByFlag(invocation);
  ServiceNames logged(attached.begin(), attached.end());
  for (const auto& [name, service] : project.model.MembersOf("services")) {
    const bool is_default = (flags.Bool("attach-dependencies") ? started : named).contains(name);
    if (attached.empty() && is_default && service.BoolOf("attach", true)) logged.insert(name);
  }
  for (const std::string& name : flags.List("no-attach")) logged.erase(name);
  return logged;
}

absl::StatusOr<AttachmentOptions> AttachmentOf(const Invocation& invocation,
                                               const compose::Project& project,
                                               const control::DeployRequest& request) {
  const ParsedFlags& flags = invocation.flags();
  const model::ApplicationSpec& application = request.package.application;
  const ServiceNames named = control::NamedOrAll(application, request.services);
  AttachmentOptions options{
      .app = application.name,
      .started = control::SelectedServices(application, request.services, request.scope)};
  options.logged = LoggedServices(invocation, project, named, options.started);
  options.monitored = invocation.arguments().empty() ? options.logged : named;
  std::vector<std::string> required = AttachedByFlag(invocation);
  if (const std::string& source = flags.String("exit-code-from"); !source.empty()) {
    required.push_back(source);
    options.monitored.insert(source);
  }
  for (const std::string& name : required) {
    if (options.started.contains(name)) continue;
    return absl::InvalidArgumentError(absl::StrCat(name, " is not among the services to start"));
  }
  if (AbortsOnExit(flags)) {
    options.abort = flags.Bool("abort-on-container-failure") ? AttachmentOptions::Abort::kOnFailure
                                                             : AttachmentOptions::Abort::kOnExit;
  }
  return options;
}

void PrintAttaching(const Invocation& invocation, const ServiceNames& logged,
                    const control::DeployRequest& request) {
  std::vector<std::string> names;
  for (const auto& [service, spec] : request.package.application.services) {
    if (!logged.contains(service)) continue;
    const int64_t replicas =
        request.scale.contains(service) ? request.scale.at(service) : ReplicasOf(*spec);
    for (int64_t number = 1; number <= replicas; ++number)
      names.push_back(absl::StrCat(service, "-", number));
  }
  if (invocation.is_compose() && !names.empty())
    invocation.out() << "Attaching to " << absl::StrJoin(names, ", ") << std::endl;
}

void PrintOutputOfStopHooks(const Invocation& invocation,
                            const std::vector<control::Container>& stopped) {
  for (const control::Container& one : stopped) {
    const std::string output = one.status.pre_stop_output.value_or("");
    for (const absl::string_view line : absl::StrSplit(output, '\n', absl::SkipEmpty()))
      invocation.out() << one.service << "-" << one.task.slot.number << " -> " << line << "\n";
  }
  invocation.out().flush();
}

// A second Ctrl-C kills the containers.
absl::Status StopAndDrain(Session& session, const control::ServiceSelection& selection,
                          control::Attachment& attachment) {
  const ContainerLines lines(session, selection.app);
  absl::Status stopped =
      Await(session, control::StopInOrder(session.context(), selection)).status();
  if (stopped == Interrupted()) {
    stopped = control::KillServices(session.context(), selection, "SIGKILL").Get().status();
  }
  KEELSON_TRY(stopped);
  KEELSON_TRY(attachment.Drain().Get().status());
  PrintOutputOfStopHooks(session.invocation(), lines.WithStopHooks(selection.services));
  lines.Print(ContainerLines::Change::kStop, selection.services);
  return lines.CheckStopHooks(selection.services);
}

absl::StatusOr<int> FollowAndStop(Session& session, const control::Rollout& rollout,
                                  const control::ServiceSelection& selection,
                                  control::Attachment& attachment) {
  const Invocation& invocation = session.invocation();
  const absl::Status followed = Await(session, attachment.Follow(rollout)).status();
  const bool interrupted = followed == Interrupted();
  if (!followed.ok() && !interrupted) return followed;
  if (interrupted || attachment.abort_code()) {
    invocation.err() << (interrupted ? "Stopping the services; press Ctrl-C again to kill them\n"
                                     : "Aborting on container exit\n");
    KEELSON_TRY(StopAndDrain(session, selection, attachment));
  }
  if (interrupted) return kComposeInterrupted;
  const std::string& source = invocation.flags().String("exit-code-from");
  if (const auto code = attachment.ExitCodeOf(source)) return static_cast<int>(*code);
  const int64_t code = attachment.abort_code().value_or(0);
  if (source.empty() || code != 0) return static_cast<int>(code);
  return control::Refused(absl::FailedPreconditionError(
      absl::StrCat(source, " has not run to an exit, so it has no exit code")));
}

}  // namespace

bool AbortsOnExit(const ParsedFlags& flags) {
  return flags.Bool("abort-on-container-exit") || flags.Bool("abort-on-container-failure") ||
         !flags.String("exit-code-from").empty();
}

absl::Status RunInForeground(Session& session, const compose::Project& project,
                             const control::DeployRequest& request) {
  const Invocation& invocation = session.invocation();
  KEELSON_TRY_VALUE(options, AttachmentOf(invocation, project, request));
  KEELSON_TRY_VALUE(timeout, StopTimeoutOf(invocation.flags()));
  const control::ServiceSelection selection{
      options.app, control::NamedOrAll(request.package.application, request.services), timeout};
  LogPrinter printer(invocation, LogStyleOf(invocation));
  for (const std::string& service : options.logged)
    printer.Reserve({{{selection.app, service}, 1}});
  options.on_line = [&](const control::Container& container, const api::LogEntry& entry) {
    std::ostream& out = entry.error ? invocation.err() : invocation.out();
    printer.Print(container.task, entry, out);
    out.flush();
  };
  options.on_exit = [&](const control::Container& container) {
    invocation.out() << printer.NameOf(container.task) << " exited with code "
                     << container.status.exit_code << std::endl;
  };
  const ServiceNames logged = options.logged;
  control::Attachment attachment(session.context(), std::move(options));
  KEELSON_TRY(attachment.SkipEarlierOutput().Get().status());
  KEELSON_TRY_VALUE(rollout, control::Deploy(session.context(), request).Get());
  PrintAttaching(invocation, logged, request);
  EndProcess(invocation, Conclude(session, FollowAndStop(session, rollout, selection, attachment)));
}

}  // namespace keelson::kvctl
