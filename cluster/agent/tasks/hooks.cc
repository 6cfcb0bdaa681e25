#include "cluster/agent/tasks/hooks.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/drivers/engine/container_api.h"
#include "cluster/drivers/engine/exec_api.h"

namespace keelson::agent {
namespace {

engine::ExecOptions ExecOptionsOf(const model::Hook& hook) {
  engine::ExecOptions options{.command = hook.command, .privileged = hook.privileged};
  if (!hook.user.empty()) options.user = hook.user;
  if (!hook.working_dir.empty()) options.working_directory = hook.working_dir;
  for (const auto& [name, value] : hook.environment) {
    options.environment.push_back(absl::StrCat(name, "=", value));
  }
  return options;
}

// Returns the end of the output as one line.
std::string TailOf(std::string output) {
  constexpr size_t kMaxBytes = 300;
  absl::StripAsciiWhitespace(&output);
  if (output.size() > kMaxBytes) output = "..." + output.substr(output.size() - kMaxBytes);
  std::replace(output.begin(), output.end(), '\n', ' ');
  return output;
}

}  // namespace

absl::Status HookFailure(const std::string& hook, int64_t exit_code, std::string output) {
  const std::string tail = TailOf(std::move(output));
  return absl::AbortedError(
      absl::StrCat(hook, " exited with code ", exit_code, tail.empty() ? "" : ": ", tail));
}

client::Future<client::Done> RunHooks(engine::Link& link, engine::Container container,
                                      std::string kind, std::vector<model::Hook> hooks,
                                      std::string* printed) {
  constexpr size_t kMaxPrintedBytes = 2000;
  constexpr absl::Duration kHookTimeout = absl::Minutes(10);
  for (const model::Hook& hook : hooks) {
    KEELSON_AWAIT_VALUE(exec, link.Run(engine::CreateExec(container.id, ExecOptionsOf(hook))));
    KEELSON_AWAIT_VALUE(output, link.Run(engine::RunExec(exec, kHookTimeout)));
    KEELSON_AWAIT_VALUE(exit_code, link.Run(engine::InspectExec(exec)));
    if (printed != nullptr) {
      printed->append(output);
      if (printed->size() > kMaxPrintedBytes) printed->erase(0, printed->size() - kMaxPrintedBytes);
    }
    if (exit_code == 0) continue;
    // The middle part is Docker Compose's message, which scripts look for.
    const std::string tail = TailOf(std::move(output));
    co_return absl::AbortedError(absl::StrCat(kind, " \"", absl::StrJoin(hook.command, " "),
                                              "\": ", container.Label(engine::kServiceLabel),
                                              " hook exited with status ", exit_code.value_or(-1),
                                              tail.empty() ? "" : ": ", tail));
  }
  co_return client::Done();
}

client::Future<client::Done> RunPostStart(engine::Link& link, TaskTable& tasks,
                                          const model::Allocation& allocation) {
  const std::vector<model::Hook>& hooks = allocation.spec->post_start;
  Task& task = tasks.Acting(allocation.id);
  if (hooks.empty() || !task.desired || !task.observed.container) co_return client::Done();
  const std::string container = task.observed.container->id;
  tasks.SetActivity(allocation.id, "running the post_start hooks");
  KEELSON_AWAIT_RESULT(ran, RunHooks(link, *task.observed.container, "post_start", hooks));
  if (ran.ok() || absl::IsUnavailable(ran.status())) co_return ran;
  // Noted before the stop, so that the exit is never reported as the container's own.
  task.observed.failure = Failure{.message = std::string(ran.status().message())};
  task.observed.interrupted = true;
  KEELSON_AWAIT(link.Run(engine::StopContainer(container)));
  KEELSON_AWAIT_OK(tasks.Refresh(container));
  // The start has failed for certain, which a timeout would not say.
  if (absl::IsDeadlineExceeded(ran.status())) co_return absl::AbortedError(ran.status().message());
  co_return ran;
}

}  // namespace keelson::agent
