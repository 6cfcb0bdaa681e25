// why: explain the placement of a service.
#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/control/apps/explain.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/display.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/session.h"

namespace keelson::kvctl {
namespace {

Answer ExplanationTable(const model::ServiceId& service, const control::Explanation& explanation) {
  Answer answer{.columns = {"SERVICE", "NO", "HOST", "WHY"}};
  JsonArray reasons;
  const auto add = [&](int64_t slot, const std::string& host, const std::string& why) {
    answer.rows.push_back({service.name, slot == 0 ? "-" : std::to_string(slot), host, why});
    reasons.Raw(JsonObject()
                    .Text("service", service.name)
                    .Int("slot", slot)
                    .Text("host", host)
                    .Text("why", why)
                    .Done());
  };
  for (const auto& task : explanation.placed) {
    add(task.slot, task.host,
        absl::StrCat(
            "since ", AgeOf(task.since), ": ", task.reason, task.message.empty() ? "" : "; ",
            task.message,
            task.problem ? "; " + WithAge(task.problem->message, task.problem->since) : ""));
  }
  for (const model::Waiting& waiting : explanation.waiting) add(waiting.slot, "-", waiting.reason);
  for (const auto& [host, objection] : explanation.hosts) {
    add(0, host, objection ? "can't have one more: it " + *objection : "could have one more");
  }
  answer.json =
      JsonObject().Text("application", service.app.str()).Raw("reasons", reasons.Done()).Done();
  return answer;
}

ExitCode RunWhy(Invocation& invocation) {
  KVCTL_PARSE_VALUE(invocation, app, ProjectName(invocation));
  const model::ServiceId service{app, invocation.arguments()[0]};
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, explanation,
                  control::ExplainService(session.context(), service).Get());
  return session.ShowListing(ExplanationTable(service, explanation));
}

}  // namespace

std::vector<Command> WhyCommands() {
  return {{.name = "why",
           .arguments = "SERVICE",
           .summary = "Explain why a service runs where it does, or does not run",
           .details = "Lists each container with the reason for its host. Then lists each host, "
                      "and whether it could run\n"
                      "one more container of the service.\n",
           .examples = "  kvctl why web\n",
           .flags = WithProjectFlags({}),
           .min_arguments = 1,
           .max_arguments = 1,
           .default_output = OutputFormat::kTable,
           .run = RunWhy}};
}

}  // namespace keelson::kvctl
