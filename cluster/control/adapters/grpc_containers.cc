#include "cluster/control/adapters/grpc_containers.h"

#include <type_traits>

#include "cluster/control/adapters/offload.h"
#include "cluster/control/context.h"

namespace keelson::control {

using api::ContainerClient;

template <typename Call>
auto GrpcContainers::OnHost(const Address& host, Call call) {
  using Result = std::invoke_result_t<Call, const ContainerClient&>;
  return Offload(client_, [this, host, call = std::move(call)]() -> Result {
    constexpr absl::Duration kConnectTimeout = absl::Seconds(3);
    const absl::Status reached = agents_.hosts().Reach(host, kConnectTimeout);
    if (!reached.ok()) return Refused(reached);
    return call(ContainerClient(agents_.hosts(), host));
  });
}

Future<std::vector<api::ContainerReport>> GrpcContainers::List(Address host, AppId app) {
  return OnHost(host, [=](const ContainerClient& agent) { return agent.List(app.str()); });
}

Future<api::ContainerUsage> GrpcContainers::Measure(Address host, std::string container) {
  return OnHost(host, [=](const ContainerClient& agent) { return agent.Measure(container); });
}

Future<std::vector<api::UsageSample>> GrpcContainers::ReadUsageHistory(Address host, AppId app) {
  return OnHost(host,
                [=](const ContainerClient& agent) { return agent.ReadUsageHistory(app.str()); });
}

Future<api::ProcessTable> GrpcContainers::ListProcesses(Address host, std::string container) {
  return OnHost(host, [=](const ContainerClient& agent) { return agent.ListProcesses(container); });
}

Future<Done> GrpcContainers::Signal(Address host, std::string container, std::string signal) {
  return OnHost(host, [=](const ContainerClient& agent) {
    return DoneIfOk(agent.Signal(container, signal));
  });
}

Future<Done> GrpcContainers::SetPaused(Address host, std::string container, bool paused) {
  return OnHost(host, [=](const ContainerClient& agent) {
    return DoneIfOk(agent.SetPaused(container, paused));
  });
}

Future<Done> GrpcContainers::RemoveImage(Address host, std::string name) {
  return OnHost(host,
                [=](const ContainerClient& agent) { return DoneIfOk(agent.RemoveImage(name)); });
}

Future<bool> GrpcContainers::AwaitNetwork(Address host, int64_t revision, absl::Duration timeout) {
  return OnHost(host, [=, this](const ContainerClient&) -> absl::StatusOr<bool> {
    const absl::Status applied = agents_.hosts().AwaitNetwork(host, revision, timeout);
    if (absl::IsDeadlineExceeded(applied) || absl::IsCancelled(applied)) return false;
    if (!applied.ok()) return applied;
    return true;
  });
}

}  // namespace keelson::control
