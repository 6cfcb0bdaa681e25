#include "cluster/control/hosts/drain.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

DrainProgress ProgressOfDrain(const model::ClusterView& view, const std::string& host) {
  DrainProgress progress;
  for (const auto* const entry : view.TasksOn(host)) {
    const model::Task& task = entry->second;
    if (task.status && task.status->phase == model::Phase::kComplete) continue;
    if (const SlotId* const slot = task.slot()) progress.remaining.push_back(slot->service);
  }
  for (const auto& [name, app] : view.apps()) {
    if (!app.status) continue;
    for (const model::Waiting& waiting : app.status->waiting) {
      progress.waiting.push_back({{name, waiting.service}, waiting.reason});
    }
  }
  return progress;
}

}  // namespace

Future<DrainStart> DrainHost(const Context& context, std::string host, Force force) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  const bool has_other_host = absl::c_any_of(view.hosts(), [&host](const auto& other) {
    const bool is_broken =
        absl::c_any_of(model::OwnProblemsOf(other.second),
                       [](const auto& problem) { return problem.BlocksNewContainers(); });
    return other.first != host && other.second.live && !is_broken &&
           other.second.settings.availability == model::Availability::kActive;
  });
  if (!has_other_host && force == Force::kNo) co_return DrainStart::kRefusedLastHost;
  const auto drain = [](model::HostSettings& settings) {
    settings.availability = model::Availability::kDrained;
  };
  KEELSON_AWAIT_OK(EditHostSettings(context, host, drain));
  co_return DrainStart::kStarted;
}

Future<DrainResult> WaitForDrain(const Context& context, std::string host) {
  constexpr absl::Duration kInterval = absl::Milliseconds(300);
  constexpr int kMaxUnchangedPolls = 50;
  ClusterReader reader(context);
  DrainProgress reported;
  int unchanged_polls = 0;
  while (true) {
    KEELSON_AWAIT_VALUE(view, reader.Read());
    DrainProgress progress = ProgressOfDrain(view, host);
    if (progress.remaining.empty()) co_return DrainResult::kEmpty;
    if (progress != reported) {
      context.Report(progress);
      reported = std::move(progress);
      unchanged_polls = 0;
    } else if (++unchanged_polls == kMaxUnchangedPolls) {
      co_return DrainResult::kStalled;
    }
    KEELSON_AWAIT_OK(context.Sleep(kInterval));
  }
}

}  // namespace keelson::control
