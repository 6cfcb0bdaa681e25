#include "cluster/control/hosts/drain.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "cluster/control/waits/cluster_watch.h"

namespace keelson::control {
namespace {

DrainProgress ProgressOfDrain(const model::ClusterView& view, const std::string& host) {
  DrainProgress progress{.remaining = status::RemainingOn(view, host)};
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
    return other.first != host && other.second.live && !model::IsBroken(other.second) &&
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
  DrainProgress reported;
  const auto drained = [&](const model::ClusterView& view) {
    const DrainProgress progress = ProgressOfDrain(view, host);
    if (!progress.remaining.empty() && std::exchange(reported, progress) != progress)
      context.Report(progress);
    return status::Drained(view, host, context.now());
  };
  ClusterWatch watch(context);
  KEELSON_AWAIT_RESULT(waited, watch.WaitFor(drained));
  if (absl::IsAborted(waited.status())) co_return DrainResult::kStalled;
  if (!waited.ok()) co_return waited.status();
  co_return DrainResult::kEmpty;
}

}  // namespace keelson::control
