// plan: what `up` would do, before it does it.
#include <future>
#include <map>
#include <ostream>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/json.h"
#include "cluster/schedule/forecast.h"
#include "cluster/schedule/together.h"
#include "kvctl/apps/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/forecast_view.h"
#include "kvctl/apps/image_preparation.h"
#include "kvctl/apps/project_flags.h"
#include "kvctl/apps/project_package.h"
#include "kvctl/apps/secret_sealing.h"
#include "kvctl/apps/take_over.h"

namespace keelson::kvctl {
namespace {

// "nginx:1.25 (8f1d2c3b4a59)": what the name means now.
std::string ImageText(const JsonValue& spec) {
  constexpr size_t kDigits = 12;
  const std::string image = spec.TextOf("image");
  const std::string pinned = spec.TextOf("pinned");
  const size_t colon = pinned.rfind(':');
  if (colon == std::string::npos) return image;
  return absl::StrCat(image, " (", pinned.substr(colon + 1, kDigits), ")");
}

struct Plan {
  Answer answer = {.columns = {"SERVICE", "NO", "HOST", "WHAT", "IMAGE", "WHY"}};
  JsonArray steps = {};
  std::map<std::string, std::set<std::string>> data = {};  // by service: hosts that alone have it

  void Add(const model::Allocation& one, const std::string& what, const std::string& why) {
    const std::string image = one.spec.TextOf("image");
    answer.rows.push_back(
        {one.service, std::to_string(one.slot), one.host, what, ImageText(one.spec), why});
    steps.Raw(JsonObject()
                  .Text("service", one.service)
                  .Int("slot", one.slot)
                  .Text("host", one.host)
                  .Text("what", what)
                  .Text("image", image)
                  .SomeText("pinned", one.spec.TextOf("pinned"))
                  .SomeText("why", why)
                  .Done());
    if (what == "remove") return;
    for (const JsonValue& mount : one.spec.ItemsOf("volumes")) {
      const std::string type = mount.TextOf("type");
      if (type == "volume" || type == "data") data[one.service].insert(one.host);
    }
  }
};

void Compare(const model::ClusterView& now, const model::ClusterView& then, const std::string& app,
             Plan* plan) {
  std::set<std::string> seats;  // that are taken now
  for (const auto& [name, container] : now.containers()) {
    if (container.allocation && container.allocation->app == app) {
      seats.insert(model::SeatOf(*container.allocation));
    }
  }
  std::set<std::string> kept;
  for (const auto& [name, container] : then.containers()) {
    if (!container.allocation || container.allocation->app != app) continue;
    const model::Allocation& one = *container.allocation;
    const std::string seat = model::SeatOf(one);
    kept.insert(seat);
    const auto before = now.containers().find(name);
    const bool stays = before != now.containers().end() && before->second.allocation;
    plan->Add(one,
              stays                  ? "keep"
              : seats.contains(seat) ? "replace"
                                     : "new",
              stays ? "" : one.reason);
  }
  for (const auto& [name, container] : now.containers()) {
    if (!container.allocation || container.allocation->app != app) continue;
    if (!kept.contains(model::SeatOf(*container.allocation))) {
      plan->Add(*container.allocation, "remove", "");
    }
  }
}

void TellPorts(const JsonValue& application, std::ostream& out) {
  for (const auto& [service, spec] : application.MembersOf("services")) {
    for (const JsonValue& port : spec.ItemsOf("ports")) {
      const JsonValue* const published = port.Find("published");
      if (published == nullptr) continue;
      const std::string address = port.TextOf("host_ip");
      const bool local = absl::StartsWith(address, "127.") || address == "::1";
      out << "port " << published->text << "/" << port.TextOf("protocol", "tcp") << " of "
          << service << ": "
          << (local                           ? "only from its own host"
              : port.TextOf("mode") == "host" ? "whoever reaches its host"
                                              : "whoever reaches any of the hosts")
          << "\n";
    }
  }
}

const JsonValue* StoredIn(const model::ClusterView& view, const std::string& app) {
  const auto found = view.apps().find(app);
  if (found == view.apps().end() || !found->second.wanted) return nullptr;
  const auto release = found->second.releases.find(found->second.wanted->release);
  return release != found->second.releases.end() ? &release->second.application : nullptr;
}

ExitCode RunPlan(Invocation& invocation) {
  auto named = LoadPackage(invocation);
  if (!named.ok()) return invocation.Misused(std::string(named.status().message()));
  const std::string& app = named->name;
  compose::Package& package = named->package;
  const auto now = ReadCluster(invocation.client(), app);
  if (!now.ok()) return invocation.Report(now.status());
  const absl::Status secrets = SealSecrets(invocation, &package);
  if (!secrets.ok()) invocation.err() << secrets.message() << "\n";
  package.application = OnlyNamed(package.application, invocation.arguments(), StoredIn(*now, app));
  // Beside the next question: both may wait for a host that has just died.
  std::future<absl::Status> foreign = std::async(std::launch::async, [&] {
    return now->apps().contains(app) ? absl::OkStatus() : TakeOver(invocation, *now, app, false);
  });
  const absl::Status images = PrepareImages(invocation, *now, Preparation::kLook, &package);
  if (!images.ok()) invocation.err() << images.message() << "\n";
  if (const absl::Status status = foreign.get(); !status.ok()) {
    invocation.err() << status.message() << "\n";
  }
  const JsonValue& application = package.application;
  const model::ClusterView then =
      schedule::Forecast(WithApplication(*now, app, application), MillisNow());
  Plan plan;
  Compare(*now, then, app, &plan);
  JsonArray waiting;
  const auto found = then.apps().find(app);
  const model::Status status =
      found != then.apps().end() ? found->second.status.value_or(model::Status()) : model::Status();
  for (const model::Waiting& one : status.waiting) {
    plan.answer.rows.push_back(
        {one.service, std::to_string(one.slot), "-", "can't run", "", one.reason});
    waiting.Raw(JsonObject().Text("service", one.service).Text("reason", one.reason).Done());
  }
  plan.answer.json = JsonObject()
                         .Text("application", app)
                         .Raw("steps", plan.steps.Done())
                         .Raw("waiting", waiting.Done())
                         .Done();
  invocation.writer().Show(plan.answer);
  TellPorts(application, invocation.err());
  if (const std::string network = schedule::NetworkOfItsOwn(application); !network.empty()) {
    invocation.err() << "all of it runs on one host: the network " << network
                     << " has addresses of its own\n";
  }
  for (const compose::Mount& mount : package.mounts) {
    invocation.err() << mount.path << " of " << mount.service
                     << (mount.type == "data" ? ": data, copied once; it stays on its host\n"
                                              : ": travels along\n");
  }
  for (const auto& [service, hosts] : plan.data) {
    invocation.err() << "data of " << service << ": on " << absl::StrJoin(hosts, ", ")
                     << " alone; lost if that host's disk is\n";
  }
  TellAge(invocation);
  return status.waiting.empty() && images.ok() && secrets.ok() ? kOk : kFailed;
}

}  // namespace

std::vector<Command> PlanCommands() {
  return {
      {.name = "plan",
       .arguments = "[SERVICE...]",
       .summary = "Show what `kvctl up` would do",
       .details =
           R"(Changes nothing. Each container with its host and why it goes there, what can't run and why, who can
reach each port, and which data is on one host alone. Exits with 1 if something can't run.
)",
       .examples = "  kvctl plan\n  kvctl plan -f compose.yaml -f prod.yaml -o json\n",
       .flags = WithProjectFlags({}),
       .max_arguments = -1,
       .default_output = OutputFormat::kTable,
       .run = RunPlan}};
}

}  // namespace keelson::kvctl
