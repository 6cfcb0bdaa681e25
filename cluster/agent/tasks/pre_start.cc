#include "cluster/agent/tasks/pre_start.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "cluster/agent/tasks/hooks.h"
#include "cluster/drivers/engine/container_api.h"

namespace keelson::agent {
namespace {

bool RunsInSlot(const model::InitContainer& step, const model::SlotId& slot) {
  return step.per_replica || slot.is_global() || slot.number == 1;
}

model::ServiceSpec StepSpecOf(const model::InitContainer& step, const model::ServiceSpec& service) {
  const model::Hook& own = step.process;
  model::ServiceSpec spec{.image = step.image,
                          .security = {.privileged = own.privileged},
                          .healthcheck = model::HealthcheckSpec{.disable = true},
                          .network_mode = service.network_mode,
                          .resolver = service.resolver};
  spec.process.user = own.user;
  spec.process.working_dir =
      own.working_dir.empty() ? service.process.working_dir : own.working_dir;
  if (step.image.empty()) {
    spec.image = service.image;
    spec.pinned = service.pinned;
    spec.platform = service.platform;
    spec.pull_policy = service.pull_policy;
    if (own.user.empty()) spec.process.user = service.process.user;
  }
  if (!own.command.empty()) spec.process.command = own.command;
  spec.process.environment = own.environment;
  spec.process.environment.insert(service.process.environment.begin(),
                                  service.process.environment.end());
  return spec;
}

// Yields the exit code. The agent gets no events of a container that is no task.
client::Future<int64_t> AwaitStepExit(const PreStart& run, std::string step) {
  constexpr absl::Duration kPollInterval = absl::Milliseconds(100);
  const Task& task = run.tasks.Acting(run.allocation.id);
  while (task.desired && !task.desired->stopped) {
    KEELSON_AWAIT_VALUE(container, run.link.Run(engine::InspectContainer(step)));
    if (!container.is_active()) co_return container.exit_code;
    KEELSON_AWAIT(run.loop.Sleep(kPollInterval));
  }
  co_return absl::CancelledError("the container is no longer to run");
}

client::Future<Done> RunPreStartStep(const PreStart& run, size_t index) {
  const model::ServiceSpec& service = *run.allocation.spec;
  model::ServiceSpec spec = StepSpecOf(service.pre_start[index], service);
  KEELSON_AWAIT_VALUE(image, run.fetch_image(spec));
  spec.image = image;
  const std::string name = StepNameOf(run.container.id);
  KEELSON_AWAIT_VALUE(id, run.link.Run(engine::CreateContainer(name, spec, run.options)));
  KEELSON_AWAIT_VALUE(created, run.link.Run(engine::InspectContainer(id)));
  KEELSON_AWAIT_OK(run.networks.Connect(run.allocation, created));
  KEELSON_AWAIT_OK(run.link.Run(engine::StartContainer(id)));
  KEELSON_AWAIT_VALUE(exit_code, AwaitStepExit(run, id));
  if (exit_code == 0) co_return Done();
  KEELSON_AWAIT_RESULT(output, run.link.Run(engine::ReadLastOutput(id)));
  co_return HookFailure(absl::StrCat("pre_start[", index, "]"), exit_code, output.value_or(""));
}

}  // namespace

std::string StepNameOf(const std::string& service_container) {
  return absl::StrCat("keelson-pre-start-", service_container.substr(0, 32));
}

bool NeedsPreStart(const model::Allocation& allocation, const engine::Container& container) {
  const auto runs = [&allocation](const auto& step) { return RunsInSlot(step, allocation.slot); };
  const std::vector<model::InitContainer>& steps = allocation.spec->pre_start;
  return container.run == engine::Container::Run::kCreated && !allocation.is_job() &&
         std::any_of(steps.begin(), steps.end(), runs);
}

client::Future<Done> RunPreStartSteps(PreStart run) {
  run.options.volumes_from = {run.container.id};
  run.options.endpoint.address = run.container.address;
  const std::vector<model::InitContainer>& steps = run.allocation.spec->pre_start;
  KEELSON_AWAIT_OK(RemovePreStartStep(run.link, run.container.id));
  for (size_t index = 0; index < steps.size(); ++index) {
    if (!RunsInSlot(steps[index], run.allocation.slot)) continue;
    run.tasks.SetActivity(run.allocation.id, absl::StrCat("running pre_start step ", index + 1));
    KEELSON_AWAIT_RESULT(ran, RunPreStartStep(run, index));
    KEELSON_AWAIT_OK(RemovePreStartStep(run.link, run.container.id));
    if (!ran.ok()) co_return ran.status();
  }
  co_return Done();
}

client::Future<Done> RemovePreStartStep(engine::Link& link, std::string service_container) {
  const std::string name = StepNameOf(service_container);
  KEELSON_AWAIT_RESULT(removed, link.Run(engine::RemoveTemporaryContainer(name)));
  if (!removed.ok() && !absl::IsNotFound(removed.status())) co_return removed.status();
  co_return Done();
}

}  // namespace keelson::agent
