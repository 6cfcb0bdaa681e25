// rollout status, undo, pause, resume: the releases of an application.
#include <iterator>
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "kvctl/apps/application_store.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/rollout_watch.h"

namespace keelson::kvctl {
namespace {

using Kind = FlagSpec::Kind;

absl::Status NoRelease(const std::string& what) {
  return client::WithOutcome(absl::NotFoundError(what), client::Outcome::kFailed);
}

ExitCode RunRolloutStatus(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const auto stored = ReadApplication(invocation.client().kv(), *app);
  if (!stored.ok()) return invocation.Report(stored.status());
  if (stored->releases.empty()) {
    return invocation.Report(NoRelease(
        absl::StrCat("there is no application ", *app, "; `kvctl ls` lists those there are")));
  }
  const model::Status& status = stored->status;
  Answer answer{.columns = {"RELEASE", "AGE", "BY", "STATUS"}};
  JsonArray releases;
  for (auto one = stored->releases.rbegin(); one != stored->releases.rend(); ++one) {
    const model::Release& release = one->second;
    std::string text;
    if (release.number == status.release) text = model::StepName(status.step);
    if (release.number == status.good && release.number != status.release) text = "was good";
    answer.rows.push_back({std::to_string(release.number), AgeOf(release.at), release.by, text});
    releases.Raw(JsonObject()
                     .Int("release", release.number)
                     .Int("at", release.at)
                     .SomeText("by", release.by)
                     .SomeText("status", text)
                     .Done());
  }
  answer.json = JsonObject()
                    .Text("application", *app)
                    .Raw("rollout", model::ToJson(status))
                    .Raw("releases", releases.Done())
                    .Done();
  invocation.writer().Show(answer);
  if (!status.message.empty()) invocation.err() << *app << ": " << status.message << "\n";
  return invocation.flags().Bool("wait") ? FollowRollout(invocation, *app, stored->wanted) : kOk;
}

// The release to go back to: the one that is asked for, or the last good one before the present.
absl::StatusOr<int64_t> Former(const Invocation& invocation, const StoredApplication& stored) {
  const int64_t asked = invocation.flags().Int("to");
  if (asked != 0 && stored.releases.contains(asked)) return asked;
  const auto present = stored.releases.find(stored.wanted.release);
  if (asked == 0 && stored.status.good != 0 && stored.status.good != stored.wanted.release &&
      stored.releases.contains(stored.status.good)) {
    return stored.status.good;
  }
  if (asked == 0 && present != stored.releases.end() && present != stored.releases.begin()) {
    return std::prev(present)->first;
  }
  return NoRelease(asked != 0 ? absl::StrCat("release ", asked,
                                             " is not kept: `kvctl rollout "
                                             "status` lists those that are")
                              : "there is no release before this one");
}

ExitCode RunUndo(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const auto stored = ReadApplication(invocation.client().kv(), *app);
  if (!stored.ok()) return invocation.Report(stored.status());
  const auto former = Former(invocation, *stored);
  if (!former.ok()) return invocation.Report(former.status());
  const auto wanted =
      ChangeApplication(invocation, *app, &stored->releases.at(*former).application,
                        [](model::Wanted& now, const StoredApplication&) { now.paused = false; });
  if (!wanted.ok()) return invocation.Report(wanted.status());
  const ExitCode code = FollowRollout(invocation, *app, *wanted);
  if (code == kOk) {
    invocation.out() << *app << ": release " << *former << " runs again, as release "
                     << wanted->release << "\n";
  }
  return code;
}

ExitCode SetPaused(Invocation& invocation, bool paused) {
  return ChangeAndFollow(invocation, [paused](model::Wanted& wanted, const StoredApplication&) {
    wanted.paused = paused;
  });
}

ExitCode RunPause(Invocation& invocation) { return SetPaused(invocation, true); }
ExitCode RunResume(Invocation& invocation) { return SetPaused(invocation, false); }

}  // namespace

std::vector<Command> RolloutCommands() {
  return {
      {.name = "rollout status",
       .arguments = "",
       .summary = "List the releases of an application, and how far the newest is",
       .details = "Each `kvctl up` that changes something makes one; the last eleven are kept.\n",
       .examples = "  kvctl rollout status\n  kvctl rollout status --wait -p shop\n",
       .flags = WithProjectFlags({{.name = "wait",
                                   .help = "until it has come to an end",
                                   .fallback = "false",
                                   .short_name = "w"}}),
       .default_output = OutputFormat::kTable,
       .run = RunRolloutStatus},
      {.name = "rollout undo",
       .arguments = "",
       .summary = "Go back to a release that ran before, all services with their files",
       .details = "To the last good one before the present, or to any that is kept.\n",
       .examples = "  kvctl rollout undo\n  kvctl rollout undo --to 3\n",
       .flags = WithProjectFlags({{.name = "to",
                                   .kind = Kind::kInt,
                                   .value_name = "RELEASE",
                                   .help = "which one; 0: the last good one",
                                   .fallback = "0",
                                   .aliases = {"to-revision"}}}),
       .run = RunUndo},
      {.name = "rollout pause",
       .arguments = "",
       .summary = "Leave a roll-out where it is",
       .details = "Containers that are there stay, of the old release and of the new one.\n",
       .examples = "  kvctl rollout pause\n",
       .flags = WithProjectFlags({}),
       .run = RunPause},
      {.name = "rollout resume",
       .arguments = "",
       .summary = "Go on with a roll-out that was paused",
       .details = "",
       .examples = "  kvctl rollout resume\n",
       .flags = WithProjectFlags({}),
       .run = RunResume}};
}

}  // namespace keelson::kvctl
