// What one host's proxy is to serve. It has no secret in the clear, so the host saves it for its
// next start. These functions have no effect.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/drivers/haproxy/proxy.h"
#include "cluster/model/route_health.h"

namespace keelson::ingress {

struct PlannedRoute {
  model::Route record = {};
  std::vector<haproxy::Server> servers = {};
  std::set<std::string> canaries = {};    // The names of the servers that a new release has.
  std::vector<haproxy::Server> own = {};  // The servers on this host.
  std::set<std::string> probe_ids = {};   // Of the containers behind `own`.
  friend bool operator==(const PlannedRoute&, const PlannedRoute&) = default;
};

struct HostPlan {
  std::vector<PlannedRoute> routes = {};
  std::map<std::string, model::SealedValue> certificates = {};  // By the name of a route's host.
  haproxy::Map thumbprints = {};
  model::ProxySetting setting = {};
  std::set<std::string> own_addresses = {};  // Only if the setting has trusted proxies.
  friend bool operator==(const HostPlan&, const HostPlan&) = default;
};
std::string ToJson(const HostPlan& plan);
absl::StatusOr<HostPlan> ReadHostPlan(const std::string& json);

HostPlan PlanFor(const model::ClusterView& view, const std::string& host);

// The revision of the newest route, certificate, issuer or setting.
int64_t IngressRevisionOf(const model::ClusterView& view);

// Adds the requests between two measurements to the counts of the running canaries.
void CountCanaries(const model::ClusterView& view, const HostPlan& plan, haproxy::Traffic before,
                   haproxy::Traffic after, std::map<std::string, model::CanaryCounts>* counts);

}  // namespace keelson::ingress
