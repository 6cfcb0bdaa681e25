// events: print the changes of hosts, tasks and rollouts, as they happen or from the store.
#include <ostream>

#include "absl/time/clock.h"
#include "base/escape.h"
#include "base/json.h"
#include "cluster/control/alerts/events.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/session.h"
#include "kvctl/compose/records.h"

namespace keelson::kvctl {
namespace {

void PrintEvent(const Invocation& invocation, const model::StoredEvent& text) {
  const std::string time = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(text.time),
                                            absl::UTCTimeZone());
  std::ostream& out = invocation.out();
  if (invocation.flags().String("output") == "json") {
    out << JsonObject()
               .Text("time", time)
               .Text("subject", text.subject)
               .Text("what", text.what)
               .SomeText("why", text.why)
               .SomeText("alert", text.alert)
               .SomeBool("resolved", text.resolved)
               .Done();
  } else {
    out << time << "  " << text.subject << ": " << text.what << (text.why.empty() ? "" : ", ")
        << EscapeMessage(text.why) << (text.alert.empty() ? "" : " [alert " + text.alert + "]");
  }
  out << "\n" << std::flush;
}

ExitCode PrintStoredEvents(const Session& session, const std::optional<model::AppId>& app) {
  const Invocation& invocation = session.invocation();
  const auto moment = [&](const char* flag, absl::Time fallback) {
    return invocation.flags().Given(flag)
               ? ParseMoment(invocation.flags().String(flag), absl::Now())
               : fallback;
  };
  const auto since = moment("since", absl::UnixEpoch());
  const auto until = moment("until", absl::Now() + absl::Hours(24));
  if (!since.ok() || !until.ok())
    return invocation.Misused(std::string((since.ok() ? until : since).status().message()));
  if (*since >= *until)
    return invocation.Misused("--since must lie in the past, and before --until");
  const auto events = control::ReadEvents(session.context(), app, absl::ToUnixMillis(*since),
                                          absl::ToUnixMillis(*until))
                          .Get();
  if (absl::IsPermissionDenied(events.status()) && !app) {
    invocation.err() << "kvctl: you may not see all applications; select one with -p NAME\n";
    return kFailed;
  }
  if (!events.ok()) return invocation.Report(events.status());
  for (const model::StoredEvent& event : *events) PrintEvent(invocation, event);
  session.WarnIfStale();
  return session.ListingExitCode();
}

ExitCode RunEvents(Invocation& invocation) {
  const std::string& name = invocation.flags().String("project-name");
  const auto app = name.empty() ? std::nullopt : std::optional(model::AppId(name));
  const Session session(invocation);
  if (invocation.flags().Given("since") || invocation.flags().Given("until"))
    return PrintStoredEvents(session, app);
  control::EventStream stream(session.context(), app);
  const Stop::Listener listener(invocation.stop(), [&stream] { stream.Cancel(); });
  while (true) {
    const auto events = stream.Next().Get();
    if (absl::IsCancelled(events.status())) return kOk;
    if (absl::IsPermissionDenied(events.status()) && !app) {
      invocation.err() << "kvctl: you may not see all applications; select one with -p NAME\n";
      return kFailed;
    }
    if (!events.ok()) return invocation.Report(events.status());
    for (const model::Event& event : *events) {
      model::StoredEvent text = model::TextOf(event);
      text.time = session.context().now();
      PrintEvent(invocation, text);
    }
  }
}

}  // namespace

std::vector<Command> EventsCommands() {
  return {
      {.name = "events",
       .summary = "Print the events of containers, applications and hosts, until Ctrl-C",
       .details =
           R"(Covers all applications, unless -p selects one. With --since or --until, the command prints the
stored events and alerts of up to a week, and exits. With a service or --json, this is
`kvctl compose events`, which prints the events of the engines.
)",
       .examples = "  kvctl events\n  kvctl events -p shop --since 24h -o json\n",
       .flags = {{.name = "project-name",
                  .kind = FlagSpec::Kind::kString,
                  .value_name = "NAME",
                  .help = "print only the events of this application",
                  .short_name = "p"},
                 {"since", FlagSpec::Kind::kString, "TIME",
                  "print stored events from this time or age on, such as 2h"},
                 {"until", FlagSpec::Kind::kString, "TIME",
                  "print stored events before this time or age"}},
       .run = RunEvents}};
}

}  // namespace keelson::kvctl
