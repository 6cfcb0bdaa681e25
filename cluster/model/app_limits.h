// The limits that keep one application from exhausting a scheduler. Deployers write their records
// directly, so a controller checks them before it does work for each replica.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "cluster/model/cluster_view.h"

namespace keelson::model {

struct AppLimits {
  int64_t containers = 10'000;
  // With a named volume, a directory or a host path. The scheduler compares each with the others.
  int64_t containers_with_data = 1000;
  int64_t services = 1000;
  int64_t waiting_jobs = 1000;  // Further jobs wait until these have a host.
  int64_t mounts = 5000;        // Of all services, together with their networks and routes.
  int64_t mounts_of_service = 500;
  int64_t name_bytes = 255;
  int64_t allocation_bytes = 1'500'000;  // With its endpoint. Both must fit into one request.
  int64_t status_bytes = 1'000'000;
  int64_t claim_bytes = 200'000;  // The names of its resources, and again those of its shares.
  // The averages for an application that has all `containers`.
  int64_t mounts_per_container = 10;
  int64_t bytes_per_container = 8000;
};

// In a large cluster, an application may have as many containers as the hosts have addresses.
AppLimits AppLimitsOf(const ClusterView& view, const AppId& app);
// Whether `app` has run above the limits under a version that had none. It gets ten times as much.
bool IsLarge(const ClusterView& view, const AppId& app);

// These return why no scheduler runs the spec. `scale` is that of the desired state.
std::optional<std::string> ExceededLimit(const ApplicationSpec& application,
                                         const std::map<std::string, int64_t>& scale,
                                         const AppLimits& limits);
std::optional<std::string> ExceededLimit(const std::string& name, const Job& job,
                                         const AppLimits& limits);
// With the limits of the cluster, and the present scale of `app`.
std::optional<std::string> ExceededLimit(const ClusterView& view, const AppId& app,
                                         const ApplicationSpec& application);

// Drops details of the status until the store accepts it. Returns whether it does.
bool FitIntoRecord(RolloutStatus* status, const AppLimits& limits);

}  // namespace keelson::model
