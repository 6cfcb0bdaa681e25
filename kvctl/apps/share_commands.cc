// share add, ls, rm: what one application may use of another.
#include <ostream>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/control/access/sharing.h"
#include "cluster/control/cluster_reader.h"
#include "kvctl/apps/commands.h"
#include "kvctl/apps/edge_output.h"

namespace keelson::kvctl {
namespace {

constexpr char kShareArguments[] = "volume|network|domain|service NAME APP";

std::optional<model::Share> ShareOfArguments(const Invocation& invocation) {
  const std::vector<std::string>& words = invocation.arguments();
  const auto resource = model::ResourceId::Parse(absl::StrCat(words[0], "/", words[1]));
  const auto app = model::AppId::Parse(words[2]);
  if (!resource || !app) return std::nullopt;
  return model::Share{.resource = *resource, .app = *app};
}

ExitCode RunShareAdd(Invocation& invocation) {
  const std::optional<model::Share> share = ShareOfArguments(invocation);
  if (!share) return invocation.Misused(absl::StrCat("give ", kShareArguments));
  const Session session(invocation);
  const auto added = control::AddShare(session.context(), share->resource, share->app).Get();
  return ShowOutcome(invocation, added.status(), "The share is stored.");
}

ExitCode RunShareRm(Invocation& invocation) {
  const std::optional<model::Share> share = ShareOfArguments(invocation);
  if (!share) return invocation.Misused(absl::StrCat("give ", kShareArguments));
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, users,
                  control::RemoveShare(session.context(), share->resource, share->app).Get());
  for (const std::string& app : users) {
    invocation.err() << "Warning: " << app << " keeps using " << share->resource.name
                     << " until it is deployed without it, or removed.\n";
  }
  return ShowOutcome(invocation, absl::OkStatus(), "The share is removed.");
}

ExitCode RunShareLs(Invocation& invocation) {
  const Session session(invocation);
  KVCTL_TRY_VALUE(invocation, view, control::ReadCluster(session.context()).Get());
  Answer answer{.columns = {"KIND", "NAME", "OWNER", "APPLICATION", "IN USE", "NOTE"}};
  JsonArray array;
  for (const auto& [share, is_shared, is_used] : control::SharedResourcesIn(view)) {
    const std::string kind = share.resource.kind_name();
    const char* const origin = share.existing ? "found in use" : "";
    answer.rows.push_back({kind, share.resource.name, share.owner.str(), share.app.str(),
                           is_used ? "yes" : "no", is_shared ? origin : "no longer shared"});
    absl::StrAppend(&answer.plain, kind, " ", share.resource.name, " ", share.app.str(), "\n");
    array.Raw(JsonObject()
                  .Text("kind", kind)
                  .Text("name", share.resource.name)
                  .Text("owner", share.owner.str())
                  .Text("application", share.app.str())
                  .Bool("shared", is_shared)
                  .Bool("in_use", is_used)
                  .Bool("found_in_use", share.existing)
                  .Done());
  }
  answer.json = JsonObject().Raw("shares", array.Done()).Done();
  return session.ShowListing(answer);
}

}  // namespace

std::vector<Command> ShareCommands() {
  return {
      {.name = "share add",
       .arguments = kShareArguments,
       .summary = "Let an application use a volume, network or name of another",
       .details =
           R"(A volume, a network, a domain and a service name belong to the application that used them first.
This command needs the permission to deploy that owner. '*' as APP stands for all applications.
`kvctl up` adds the share itself if its user may deploy both applications.
)",
       .examples = "  kvctl share add network shop_default reports\n  kvctl share add domain "
                   "example.com '*'\n",
       .min_arguments = 3,
       .max_arguments = 3,
       .run = RunShareAdd},
      {.name = "share ls",
       .summary = "List what applications share",
       .details = "\"found in use\" marks a share that the cluster added at an upgrade, or after a "
                  "restore.\n",
       .examples = "  kvctl share ls\n",
       .default_output = OutputFormat::kTable,
       .run = RunShareLs},
      {.name = "share rm",
       .arguments = kShareArguments,
       .summary = "Remove a share",
       .details = "No container stops: APP keeps a present use until it is deployed without it, or "
                  "removed.\n",
       .examples = "  kvctl share rm network shop_default reports\n",
       .min_arguments = 3,
       .max_arguments = 3,
       .run = RunShareRm}};
}

}  // namespace keelson::kvctl
