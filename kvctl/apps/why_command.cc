// why: what speaks for and against each host, for the containers of an application.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/schedule/placement.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/project_flags.h"

namespace keelson::kvctl {
namespace {

struct Reasons {
  Answer answer = {.columns = {"SERVICE", "NO", "HOST", "WHY"}};
  JsonArray array = {};

  void Add(const std::string& service, int64_t slot, const std::string& host,
           const std::string& why) {
    answer.rows.push_back({service, std::to_string(slot), host, why});
    array.Raw(JsonObject()
                  .Text("service", service)
                  .Int("slot", slot)
                  .Text("host", host)
                  .Text("why", why)
                  .Done());
  }
};

void AddContainers(const model::ClusterView& view, const std::string& app,
                   const std::string& service, Reasons* reasons) {
  for (const auto& [name, container] : view.containers()) {
    if (!container.allocation || container.allocation->app != app) continue;
    const model::Allocation& one = *container.allocation;
    if (one.service != service) continue;
    std::string why = absl::StrCat("since ", AgeOf(one.since), ": ", one.reason);
    if (container.state && !container.state->message.empty()) {
      absl::StrAppend(&why, "; ", container.state->message);
    }
    reasons->Add(service, one.slot, name.host, why);
  }
  const auto found = view.apps().find(app);
  for (const model::Waiting& waiting : found->second.status.value_or(model::Status()).waiting) {
    if (waiting.service == service) reasons->Add(service, waiting.slot, "-", waiting.reason);
  }
}

void AddHosts(const model::ClusterView& view, const std::string& app, const std::string& service,
              const JsonValue& spec, Reasons* reasons) {
  const schedule::Placement placement(view);
  for (const auto& [host, objection] : placement.Explain(app, schedule::ServiceOf(service, spec))) {
    reasons->Add(
        service, 0, host,
        objection.empty() ? "could have one more" : "can't have one more: it " + objection);
  }
}

ExitCode RunWhy(Invocation& invocation) {
  const auto app = ProjectName(invocation);
  if (!app.ok()) return invocation.Misused(std::string(app.status().message()));
  const auto view = ReadCluster(invocation.client(), *app);
  if (!view.ok()) return invocation.Report(view.status());
  const auto found = view->apps().find(*app);
  const model::Release* release = nullptr;
  if (found != view->apps().end() && found->second.wanted) {
    const auto stored = found->second.releases.find(found->second.wanted->release);
    if (stored != found->second.releases.end()) release = &stored->second;
  }
  const std::string& service = invocation.arguments()[0];
  const JsonValue* const services =
      release != nullptr ? release->application.Find("services") : nullptr;
  const JsonValue* const spec = services != nullptr ? services->Find(service) : nullptr;
  if (spec == nullptr) {
    return invocation.Report(client::WithOutcome(
        absl::NotFoundError(absl::StrCat("there is no service ", service, " in ", *app,
                                         "; `kvctl ps -p ", *app, "` shows those there are")),
        client::Outcome::kFailed));
  }
  Reasons reasons;
  AddContainers(*view, *app, service, &reasons);
  AddHosts(*view, *app, service, *spec, &reasons);
  reasons.answer.json =
      JsonObject().Text("application", *app).Raw("reasons", reasons.array.Done()).Done();
  invocation.writer().Show(reasons.answer);
  TellAge(invocation);
  return kOk;
}

}  // namespace

std::vector<Command> WhyCommands() {
  return {{.name = "why",
           .arguments = "SERVICE",
           .summary = "Say why a service runs where it does, or does not run",
           .details =
               "Each of its containers with the reason for its host; then each host, and what "
               "would keep it\nfrom having one more.\n",
           .examples = "  kvctl why web\n",
           .flags = WithProjectFlags({}),
           .min_arguments = 1,
           .max_arguments = 1,
           .default_output = OutputFormat::kTable,
           .run = RunWhy}};
}

}  // namespace keelson::kvctl
