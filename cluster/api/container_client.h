// Calls proto/agents/containers.proto on one host. The calls block, and any thread may make them.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/api/host_client.h"
#include "cluster/api/usage_handler.h"
#include "cluster/drivers/engine/container_reports.h"

namespace keelson::api {

using engine::ContainerReport;
using engine::ContainerUsage;
using engine::EngineEvent;
using engine::EventPeriod;
using engine::PortBinding;
using engine::ProcessTable;
using engine::UsageSample;

// Calls without a stream have a deadline. An agent that is too old fails with Unimplemented.
class ContainerClient {
 public:
  // `hosts` must outlive this object.
  ContainerClient(HostClient& hosts, HostAddress host) : hosts_(hosts), host_(std::move(host)) {}

  absl::StatusOr<std::vector<ContainerReport>> List(const std::string& project) const;
  absl::StatusOr<ContainerUsage> Measure(const std::string& container) const;
  absl::StatusOr<std::vector<UsageSample>> ReadUsageHistory(const std::string& project) const;
  absl::StatusOr<ProcessTable> ListProcesses(const std::string& container) const;
  absl::Status Signal(const std::string& container, const std::string& signal) const;
  absl::Status SetPaused(const std::string& container, bool paused) const;
  // Starts the program without input, output or a terminal.
  absl::Status StartProcess(const ProgramOptions& options) const;
  // Cancelled if `take` returns false.
  absl::Status Export(const std::string& container,
                      const std::function<bool(std::string_view)>& take) const;
  absl::Status Events(const std::string& project, const EventPeriod& period,
                      const std::function<void(const EngineEvent&)>& take) const;
  // AlreadyExists if a container uses the image.
  absl::Status RemoveImage(const std::string& name) const;
  // A user who is not an admin needs the permission to see `project`.
  absl::StatusOr<HostUsage> MeasureHost(const std::optional<std::string>& project) const;
  absl::StatusOr<VolumeSizes> MeasureVolumes(const std::vector<std::string>& names) const;

 private:
  HostClient& hosts_;
  const HostAddress host_;
};

}  // namespace keelson::api
