// Predicts where the second copies of an application go, and which services survive the loss of
// each host. It runs the scheduler on a view without that host, so capacity and constraints count.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/cluster_view.h"

namespace keelson::mirror {

struct PlannedMirror {
  std::string primary = {};
  std::optional<std::string> copy = {};
  int64_t bytes = 0;
  std::set<std::string> volumes = {};
  std::optional<std::string> problem = {};  // Why it has no copy.
};

struct Survival {
  std::vector<PlannedMirror> mirrors = {};
  // For each host with a container of the application: the services of which no replica would run
  // without it, each with the reason.
  std::map<std::string, std::map<std::string, std::string>> losses = {};
  // For those hosts: the services that would run on, but with their loopback port on the other host
  // named here. The programs that use such a port stay behind.
  std::map<std::string, std::map<std::string, std::string>> moved_ports = {};
};

// `view` is the forecast of the deployment.
Survival ForecastSurvival(const model::ClusterView& view, const model::AppId& app, int64_t bytes,
                          model::Millis now);

// For each service with a container on `host`: a host on which it would run after the loss of that
// one, or the reason why it would not run.
std::map<model::ServiceId, absl::StatusOr<std::string>> ForecastLoss(const model::ClusterView& view,
                                                                     const std::string& host,
                                                                     model::Millis now);

// The services with a current second copy that could not start on its host, each with the reason.
// It runs the scheduler once for each host that is a primary, or only for `primary`.
std::map<model::ServiceId, std::string> FindBlockedFailovers(
    const model::ClusterView& view, model::Millis now,
    const std::optional<std::string>& primary = {});

}  // namespace keelson::mirror
