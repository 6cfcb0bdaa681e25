#include "cluster/schedule/ports.h"

#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cluster/schedule/mutants.h"
#include "cluster/schedule/rollback.h"

namespace keelson::schedule {
namespace {

using model::ClusterPort;
using model::PortClaim;
using Claims = std::map<ClusterPort, PortClaim>;

template <typename Predicate>
const PortClaim* FindOverlap(const Claims& claims, const ClusterPort& port, Predicate counts) {
  for (auto at = claims.lower_bound({port.id, ""}); at != claims.end() && at->first.id == port.id;
       ++at) {
    if (at->first.Overlaps(port) && counts(at->second)) return &at->second;
  }
  return nullptr;
}

std::vector<std::pair<ClusterPort, PortClaim>> ClaimsOf(const model::AppId& app,
                                                        const model::Release& release) {
  std::vector<std::pair<ClusterPort, PortClaim>> claims;
  for (const auto& [name, spec] : release.application.services) {
    for (const model::PortSpec& port : spec->ports) {
      if (const auto id = ClusterPortOf(port)) claims.emplace_back(*id, PortClaim{app, name});
    }
  }
  return claims;
}

bool IsAllocated(const model::AppId& app, const model::ClusterView& cluster,
                 const ClusterPort& port) {
  for (const auto* const entry : cluster.TasksOf(app)) {
    if (!entry->second.allocation) continue;
    for (const model::PortSpec& one : entry->second.allocation->spec->ports) {
      if (ClusterPortOf(one) == port) return true;
    }
  }
  return false;
}

// The release that a rollback has put together counts as good before it has run. It may take a
// service from an old release, whose port the application has given up since.
bool MayShare(const model::AppId& app, const model::ClusterView& cluster, const ClusterPort& port,
              const model::Release& active, const model::Release* good) {
  return good == &active && (active.by != kAuthorOfMixtures || IsAllocated(app, cluster, port));
}

Decision ReleaseAllBut(const model::AppId& app, const model::ClusterView& cluster,
                       const Claims& kept) {
  Decision decision;
  const auto owned = cluster.resources().ports_by_app().find(app);
  if (owned == cluster.resources().ports_by_app().end()) return decision;
  for (const ClusterPort& port : owned->second) {
    if (!kept.contains(port) && !IsAllocated(app, cluster, port))
      decision.actions.push_back({DeletePort{port}, Cause::kPortChanged});
  }
  return decision;
}

}  // namespace

void PortOwners::Refresh() {
  if (!claimed_.empty()) ++version_;
  claimed_.clear();
}

void PortOwners::Claim(const ClusterPort& port, const PortClaim& claim) {
  ++version_;
  claimed_.insert_or_assign(port, claim);
}

const PortClaim* PortOwners::RivalOf(const model::AppId& app, const ClusterPort& port) const {
  const auto is_rival = [&app](const PortClaim& claim) { return claim.app != app; };
  const PortClaim* const stored = FindOverlap(view_.resources().ports(), port, is_rival);
  return stored != nullptr ? stored : FindOverlap(claimed_, port, is_rival);
}

PortsResult ReconcilePorts(const model::AppId& app, const model::ClusterView& cluster,
                           const model::Release& active, const model::Release* good,
                           PortOwners& owners) {
  PortsResult result;
  Claims kept;
  for (const auto& entry : ClaimsOf(app, active)) {
    const auto& [port, claim] = entry;
    const auto stored = cluster.resources().ports().find(port);
    const bool owned = stored != cluster.resources().ports().end() && stored->second.app == app;
    const PortClaim* rival = owned ? nullptr : owners.RivalOf(app, port);
    result.depends_on_others |= rival != nullptr;
    if (rival == nullptr) {
      rival =
          FindOverlap(kept, port, [&entry](const PortClaim& own) { return own != entry.second; });
    }
    if (rival != nullptr && !MayShare(app, cluster, port, active, good) && !kMutantPortsAreShared) {
      result.conflicts.try_emplace(
          claim.service,
          absl::StrCat("port ", port.id.ToString(), " is already published by ", rival->app.str(),
                       "/", rival->service, "; publish another port, or remove it there"));
    }
    if (rival != nullptr || !kept.emplace(port, claim).second) continue;
    if (owned && stored->second.service == claim.service) continue;
    owners.Claim(port, claim);
    result.decision.actions.push_back({PutPort{port, claim}, Cause::kPortChanged});
  }
  if (good != nullptr && good != &active) {
    for (auto& entry : ClaimsOf(app, *good)) kept.insert(std::move(entry));
  }
  result.decision.Append(ReleaseAllBut(app, cluster, kept));
  return result;
}

Decision ReleasePorts(const model::AppId& app, const model::ClusterView& cluster) {
  return ReleaseAllBut(app, cluster, {});
}

}  // namespace keelson::schedule
