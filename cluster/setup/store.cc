#include "cluster/setup/store.h"

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "client/keelson/identity.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/host_health.h"

namespace keelson::setup {

absl::StatusOr<Store> OpenStore(const Context& context, const std::vector<std::string>& endpoints) {
  return client::Client::Create({.endpoints = endpoints,
                                 .timeout = absl::Seconds(15),
                                 .tls = client::TlsOfIdentity(context.identity)});
}

absl::StatusOr<model::ClusterView> ReadCurrentView(const client::Client& client) {
  KEELSON_TRY(client.cluster().List().status());
  const control::Context context{.client = client,
                                 .now = {},
                                 .random = {},
                                 .agents = absl::UnimplementedError("a read needs no agent")};
  return control::ReadCluster(context).Get();
}

absl::Status CheckMember(const client::Client& client, const client::Member& member) {
  if (member.client_urls.empty() || member.is_learner) {
    return absl::FailedPreconditionError("the member at " + member.peer_urls.at(0) +
                                         " does not vote yet");
  }
  const client::MemberHealth health = client.maintenance().Health(member.client_urls[0]);
  if (health.healthy) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("the member ", member.name, " is not healthy: ", health.error));
}

absl::Status CheckHost(const model::ClusterView& view, const std::string& name) {
  const auto fault = [&name](const std::string& text) {
    return absl::FailedPreconditionError(absl::StrCat(name, " ", text));
  };
  if (!view.IsLive(name)) return fault("is not live: its agent does not report");
  for (const model::HostProblem& problem : model::ProblemsOf(view, name)) {
    // An upgrade must not stop at a firewall that the former agent did not notice.
    if (problem.kind == model::HostProblem::Kind::kDns) continue;
    if (problem.kind != model::HostProblem::Kind::kPorts) return fault(problem.message);
  }
  const auto& info = view.hosts().at(name).info;
  if (!info || !info->engine || !info->conditions.network) {
    return fault("has not reported its engine and its network yet");
  }
  return absl::OkStatus();
}

absl::Status WithLog(const absl::Status& status, const Machine& machine, const std::string& unit) {
  if (status.ok()) return status;
  return absl::FailedPreconditionError(
      absl::StrCat(status.message(), "\n`journalctl -u ", unit, "` on ", machine.label(),
                   " ends with: ", machine.Call({"last_message", unit}).value_or("(unreachable)")));
}

}  // namespace keelson::setup
