// Runs a service's `post_start` and `pre_stop` commands in its container.
#pragma once

#include <string>
#include <vector>

#include "cluster/agent/tasks/task_table.h"
#include "cluster/drivers/engine/link.h"
#include "cluster/model/container_spec.h"

namespace keelson::agent {

// Runs the hooks in order, and stops at the first that fails. The error has `kind`, the command and
// the end of its output. `printed` gets the end of the output of all hooks, unless it is null. It
// and `link` outlive the future.
client::Future<client::Done> RunHooks(engine::Link& link, engine::Container container,
                                      std::string kind, std::vector<model::Hook> hooks,
                                      std::string* printed = nullptr);

// Runs the `post_start` hooks. If one fails, the start has failed: the container is stopped, and
// later started again. REQUIRES: the task is acting, and the references outlive the future.
client::Future<client::Done> RunPostStart(engine::Link& link, TaskTable& tasks,
                                          const model::Allocation& allocation);

// The error for a hook that has failed, with the end of its output.
absl::Status HookFailure(const std::string& hook, int64_t exit_code, std::string output);

}  // namespace keelson::agent
