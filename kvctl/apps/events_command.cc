// events: print the changes of hosts, tasks and rollouts as they happen.
#include <ostream>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "cluster/control/events.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {
namespace {

// The three fields of an event in the output.
struct EventText {
  std::string subject = {};  // "shop/web/1 on h2", "host h3" or "application shop"
  std::string what = {};
  std::string why = {};
};

EventText TextOfEvent(const model::HostEvent& event) {
  return {"host " + event.host, event.live ? "is there" : "is lost"};
}

EventText TextOfEvent(const model::TaskEvent& event) {
  const std::string on_host = " on " + event.task.host;
  if (!event.observed) return {event.task.allocation.str() + on_host, "is gone"};
  const auto& [slot, phase, ready, message] = *event.observed;
  return {(slot ? slot->ToString() : "") + on_host, ReadinessName(phase, ready), message};
}

EventText TextOfEvent(const model::RolloutEvent& event) {
  const std::string subject = "application " + event.app.str();
  if (!event.progress) return {subject, "is gone"};
  return {absl::StrCat(subject, ", release ", event.progress->release),
          model::StepName(event.progress->step), event.progress->message};
}

void PrintEvent(const Invocation& invocation, const model::Event& event) {
  const EventText text = std::visit([](const auto& typed) { return TextOfEvent(typed); }, event);
  const std::string time =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::Now(), absl::UTCTimeZone());
  std::ostream& out = invocation.out();
  if (invocation.flags().String("output") == "json") {
    out << JsonObject()
               .Text("time", time)
               .Text("subject", text.subject)
               .Text("what", text.what)
               .SomeText("why", text.why)
               .Done();
  } else {
    out << time << "  " << text.subject << ": " << text.what << (text.why.empty() ? "" : ", ")
        << text.why;
  }
  out << "\n" << std::flush;
}

ExitCode RunEvents(Invocation& invocation) {
  const std::string& name = invocation.flags().String("project-name");
  const auto app = name.empty() ? std::nullopt : std::optional(model::AppId(name));
  const Session session(invocation);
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
    for (const model::Event& event : *events) PrintEvent(invocation, event);
  }
}

}  // namespace

std::vector<Command> EventsCommands() {
  return {
      {.name = "events",
       .arguments = "",
       .summary = "Print the events of containers, applications and hosts, until Ctrl-C",
       .details =
           "Covers all applications, unless -p selects one. With a service, --json, --since or "
           "--until,\nthis is `kvctl compose events`, which prints the events of the engines.\n",
       .examples = "  kvctl events\n  kvctl events -p shop -o json\n",
       .flags = {{.name = "project-name",
                  .kind = FlagSpec::Kind::kString,
                  .value_name = "NAME",
                  .help = "print only the events of this application",
                  .short_name = "p"}},
       .run = RunEvents}};
}

}  // namespace keelson::kvctl
