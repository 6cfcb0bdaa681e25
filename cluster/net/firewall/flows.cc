#include "cluster/net/firewall/flows.h"

namespace keelson::net {

bool IsStale(const Flow& flow, const Subnet& range, const ServiceTargets& targets) {
  if (!IsServiceAddress(range, flow.requested)) return false;
  const auto service = targets.by_service.find(flow.requested);
  const bool exists = service != targets.by_service.end();
  // The flow began while the rules were missing.
  if (flow.reached == flow.requested) return exists;
  if (!targets.present.contains(flow.reached)) return range.Contains(flow.reached);
  return !flow.is_tcp && exists && !service->second.empty() &&
         !service->second.contains(flow.reached);
}

}  // namespace keelson::net
