// Reports whether the disks of the engine and of the agent have free space.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cluster/agent/monitors/sensors.h"
#include "cluster/agent/store/host_report.h"
#include "cluster/drivers/engine/workers.h"

namespace keelson::agent {

// A disk is full if less than 2 % of it and less than 512 MiB are free, or fewer than 1,000 inodes.
// A disk that `was_full` needs half as much again, so that the result does not flap.
absl::Status CheckSpace(const std::string& path, const DiskSpace& space, bool was_full);

// A disk is nearly full from 90 % of its space or its inodes, as `df` counts. A disk that `was_low`
// must fall below 88 %.
absl::Status CheckReserve(const std::string& path, const DiskSpace& space, bool was_low);

// Loop thread only. It lives as long as the loop runs anything.
class DiskMonitor {
 public:
  struct Parts {  // the references outlive it
    client::EventLoop loop;
    engine::Workers& workers;
    Sensors& sensors;
    HostReport& report;
  };

  DiskMonitor(const Parts& parts, std::string data_directory);

  void Start() { scope_.Spawn(CheckForever()); }
  void SetEngineDirectory(std::string directory) { engine_directory_ = std::move(directory); }

 private:
  using Spaces = std::vector<std::pair<std::string, DiskSpace>>;

  Background CheckForever();
  void Report(const Spaces& spaces);

  const Parts parts_;
  const std::string data_directory_;
  std::string engine_directory_;  // empty until the engine has responded
  Scope scope_;
};

}  // namespace keelson::agent
