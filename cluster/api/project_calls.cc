#include "cluster/api/project_calls.h"

#include "absl/strings/str_cat.h"
#include "cluster/drivers/engine/container_api.h"

namespace keelson::api {
namespace {

absl::Status StopAndRemove(const engine::Docker& docker, const std::string& id) {
  constexpr absl::Duration kStopTimeout = absl::Minutes(5);
  absl::Status stopped = docker.Run(engine::StopContainer(id, kStopTimeout)).status();
  if (!stopped.ok() && !engine::IsEngineError(stopped)) return stopped;
  return docker.Run(engine::RemoveContainer(id, engine::IfRunning::kFail)).status();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ForeignContainers(const engine::Docker& docker,
                                                           const std::string& project,
                                                           bool remove) {
  const auto containers =
      docker.Run(engine::ListContainers(absl::StrCat(engine::kProjectLabel, "=", project)));
  if (!containers.ok()) return containers.status();
  std::vector<std::string> names;
  for (const engine::ContainerSummary& container : *containers) {
    if (container.labels.contains(engine::kAllocationLabel)) continue;
    names.push_back(container.name);
    if (!remove) continue;
    if (absl::Status status = StopAndRemove(docker, container.id); !status.ok()) return status;
  }
  return names;
}

}  // namespace keelson::api
