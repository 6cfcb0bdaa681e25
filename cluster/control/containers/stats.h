// Measures the CPU, memory, network and disk usage of containers on all hosts.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/control/containers/containers.h"

namespace keelson::control {

struct MeasuredContainer {
  Container container = {};
  // An error if the host is lost or did not respond. A container that does not run uses nothing.
  absl::StatusOr<api::ContainerUsage> usage = api::ContainerUsage();
};

// Measures the containers of `services` of `app`, or those of all applications that the user may
// see. The result is sorted by application and name. Takes about two seconds.
Future<std::vector<MeasuredContainer>> MeasureContainers(const Context& context,
                                                         std::optional<AppId> app,
                                                         std::vector<std::string> services);

struct ServiceUsage {
  ServiceId service = {};
  int64_t containers = 0;  // that run, or that ran when their host last reported
  int64_t measured = 0;
  api::ContainerUsage sum = {};  // of the measured containers
  std::set<std::string> hosts = {};
  std::map<std::string, absl::Status> failures = {};  // by host
};

// Leaves out the services of which no container runs.
std::vector<ServiceUsage> SumByService(const std::vector<MeasuredContainer>& containers);

struct ApplicationUsage {
  std::vector<api::UsageSample> samples =
      {};  // summed over the hosts, and sorted by service and age
  std::map<std::string, absl::Status> failures = {};  // by host
};

// Returns the usage of the last hour. It asks all hosts, because containers may have moved.
Future<ApplicationUsage> ReadUsageHistory(const Context& context, AppId app);

}  // namespace keelson::control
