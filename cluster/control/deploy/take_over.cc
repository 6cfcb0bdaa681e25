#include "cluster/control/deploy/take_over.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "cluster/control/containers/tasks.h"

namespace keelson::control {
namespace {

Future<ComposeContainers> CheckHost(Agents& agents, api::HostAddress host, AppId app,
                                    ComposePolicy policy) {
  ComposeContainers found{.host = host.name};
  KEELSON_AWAIT_RESULT(reached, agents.Ping(host, kPingTimeout));
  if (!reached.ok()) co_return found;
  KEELSON_AWAIT_RESULT(names, policy == ComposePolicy::kTakeOver
                                  ? agents.RemoveComposeContainers(host, app.str())
                                  : agents.ListComposeContainers(host, app.str()));
  // An older agent does not have this call.
  if (absl::IsUnimplemented(names.status())) co_return found;
  if (!names.ok()) co_return Refused(names.status());
  found.names = *std::move(names);
  co_return found;
}

}  // namespace

std::string DescribeComposeContainers(const std::vector<ComposeContainers>& containers) {
  return absl::StrJoin(containers, "; ", [](std::string* out, const ComposeContainers& found) {
    absl::StrAppend(out, absl::StrJoin(found.names, ", "), " on ", found.host);
  });
}

Future<std::vector<ComposeContainers>> CheckComposeContainers(const Context& context,
                                                              const model::ClusterView& view,
                                                              AppId app, ComposePolicy policy) {
  std::vector<ComposeContainers> all;
  if (!context.agents.ok()) co_return all;
  std::vector<Future<ComposeContainers>> checks;
  for (const api::HostAddress& host : AgentsWithEngine(view)) {
    checks.push_back(CheckHost(**context.agents, host, app, policy));
  }
  absl::Status failure;
  for (Future<ComposeContainers>& check : checks) {
    auto found = co_await std::move(check);
    failure.Update(found.status());
    if (found.ok() && !found->names.empty()) all.push_back(*std::move(found));
  }
  if (!failure.ok()) co_return failure;
  if (all.empty()) co_return all;
  if (policy == ComposePolicy::kTakeOver) {
    context.Report(TakenOver{all});
    co_return all;
  }
  co_return Refused(absl::FailedPreconditionError(
      absl::StrCat(app.str(), " runs under Docker Compose: ", DescribeComposeContainers(all),
                   ". `kvctl up --take-over` replaces these containers; their data stays in use")));
}

}  // namespace keelson::control
