#include "cluster/schedule/admission.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/json.h"
#include "cluster/model/app_limits.h"
#include "cluster/model/codec.h"
#include "cluster/model/confinement.h"
#include "cluster/schedule/adoption.h"

namespace keelson::schedule {
namespace {

using model::ResourceId;
using model::ResourceIds;

template <typename Record>
Action WriteOfRecord(const model::RecordName& name, const Record& record) {
  return {Write{model::KeyFor<Record>(name), model::EncodeText(record)}, Cause::kClaimChanged};
}

Action WriteOfState(const model::ClusterView& cluster, model::Millis now) {
  model::OwnershipState state{now};
  for (const auto& [app, view] : cluster.apps()) {
    if (IsLarge(cluster, app)) state.large.insert(app);
  }
  return WriteOfRecord({}, state);
}

// Only a scheduler writes allocations, so each one proves that its uses were permitted.
ResourceIds AllocatedResources(const std::vector<AppTask>& tasks) {
  ResourceIds ids;
  std::set<std::pair<std::string_view, std::string_view>> seen;
  for (const AppTask& task : tasks) {
    const model::Allocation& one = *task.allocation;
    if (!seen.emplace(one.service(), one.document_hash).second) continue;
    ids.merge(one.is_job() ? ResourcesOfJob(*one.spec) : ResourcesOf(one.slot.service, *one.spec));
  }
  return ids;
}

bool IsSharedIn(const std::set<std::string>& shares, const ResourceId& id) {
  const std::string prefix = id.ToString() + "/";
  const auto first = shares.lower_bound(prefix);
  return first != shares.end() && first->starts_with(prefix);
}

std::set<std::string> SharesThatFit(const std::set<std::string>& shares) {
  std::set<std::string> fitting;
  int64_t left = model::AppLimits().claim_bytes;
  for (const std::string& name : shares) {
    left -= std::ssize(JsonString(name));
    if (left < 0) break;
    fitting.insert(name);
  }
  return fitting;
}

int64_t BytesOfNames(const ResourceIds& ids) {
  int64_t bytes = 0;
  for (const ResourceId& id : ids) bytes += std::ssize(JsonString(id.name));
  return bytes;
}

// A use without a share is older than the owners. It gets one, so that it outlasts `kvctl down`.
Decision ClaimResources(const model::AppId& app, const ResourceIds& needed,
                        const model::ClusterView& cluster, ClaimIndex& index) {
  const model::Claims none{.app = app};
  const auto* const found = cluster.records().Find<model::Claims>({app.str()});
  const model::Claims& stored = found != nullptr ? *found : none;
  model::Claims next = stored;
  next.shares = SharesThatFit(index.SharesOf(app));
  // An owner that returns must not find its network in the hands of a guest.
  std::erase_if(next.owns, [&](const ResourceId& id) {
    return !needed.contains(id) && !IsSharedIn(next.shares, id);
  });
  std::erase_if(next.uses, [&](const ResourceId& id) { return !needed.contains(id); });
  // A recovery restores only the shares. Volumes have records that name their owners.
  for (const std::string& share : next.shares) {
    const auto id = ResourceId::Parse(share.substr(0, share.rfind('/')));
    if (id && id->kind != ResourceId::Kind::kVolume && !index.OwnerOf(*id)) next.owns.insert(*id);
  }
  Decision decision;
  for (const ResourceId& id : needed) {
    if (next.Has(id)) continue;
    (index.OwnerOf(id).value_or(app) == app ? next.owns : next.uses).insert(id);
    if (std::optional<model::Share> share = index.MissingShare(app, id)) {
      share->existing = true;
      decision.actions.push_back(WriteOfRecord(share->record_name(), *share));
    }
  }
  if (next == stored) return decision;
  index.Add(next);
  decision.actions.push_back(WriteOfRecord({app.str()}, next));
  if (next == none) std::get<Write>(decision.actions.back().change).value.reset();
  return decision;
}

// The resources that the application defines: its own networks, the default names of its services,
// and the domains whose root it serves.
ResourceIds DefinedResources(const model::AppId& app, const model::ApplicationSpec& application) {
  ResourceIds ids;
  for (const auto& [name, spec] : application.services) {
    for (const auto& [network, definition] : NetworksOf(*spec, application)) {
      if (!definition.external) ids.insert({ResourceId::Kind::kNetwork, network});
    }
    for (const model::RouteSpec& route : spec->routes) {
      if (route.path.empty()) ids.insert({ResourceId::Kind::kDomain, route.host});
    }
    if (!spec->listing.name)
      ids.insert({ResourceId::Kind::kService, ListedNameOf({app, name}, *spec)});
  }
  return ids;
}

void ClaimDefinedResources(const model::AppId& app, const model::ApplicationSpec& application,
                           ClaimIndex& index) {
  ResourceIds defined = DefinedResources(app, application);
  std::erase_if(defined, [&index](const ResourceId& id) { return index.OwnerOf(id).has_value(); });
  index.Add({.app = app, .owns = std::move(defined)});
}

// The shares come first, because a claimed use gets none.
Decision ClaimAllUses(const std::map<model::AppId, ResourceIds>& used,
                      const model::ClusterView& cluster, ClaimIndex& index) {
  Decision decision;
  for (const auto& [app, ids] : used) decision.Append(ClaimResources(app, ids, cluster, index));
  std::stable_partition(decision.actions.begin(), decision.actions.end(), [](const Action& action) {
    return !KeyOf(action).starts_with(model::Claims::kKeys);
  });
  return decision;
}

// A wildcard and another application's name around it must keep their owners, whichever of the two
// returns first. A share with its own owner reserves a domain, and gives nobody a permission.
std::vector<model::Share> SharesOfOwnNames(const model::ClusterView& cluster,
                                           const ClaimIndex& index) {
  std::vector<model::Share> shares;
  for (const auto& [name, claims] : cluster.records().Of<model::Claims>()) {
    for (const ResourceId& id : claims.owns) {
      if (id.kind != ResourceId::Kind::kDomain) continue;
      for (const std::string& domain : {model::WildcardOver(id.name), "*." + id.name}) {
        const ResourceId wildcard{id.kind, domain};
        const model::AppId owner = index.OwnerOf(wildcard).value_or(claims.app);
        if (owner == claims.app) continue;
        shares.push_back({claims.app, id, claims.app});
        shares.push_back({owner, wildcard, owner});
      }
    }
  }
  return shares;
}

// A refusal leads to one of these steps.
bool MayBeRefusal(const model::RolloutStatus& status) {
  using State = model::RolloutStatus::Step;
  return status.step == State::kFailed || status.step == State::kRollingBack ||
         status.step == State::kRolledBack;
}

bool HasAnyConfinement(const model::ClusterView& cluster) {
  const auto unreadable = cluster.unreadable().lower_bound(model::Confinement::kKeys);
  return !cluster.records().Of<model::Confinement>().empty() ||
         (unreadable != cluster.unreadable().end() &&
          unreadable->first.starts_with(model::Confinement::kKeys));
}

// Returns the applications that run above a limit, but lack the higher limits.
std::set<model::AppId> NewlyLargeApps(const model::ClusterView& cluster) {
  std::set<model::AppId> apps;
  for (const auto& [app, view] : cluster.apps()) {
    if (!view.status || MayBeRefusal(*view.status) || view.application() == nullptr) continue;
    if (!IsLarge(cluster, app) && ExceededLimit(cluster, app, *view.application()))
      apps.insert(app);
  }
  if (apps.empty()) return apps;
  model::ClusterView older = cluster;
  ApplyAction({Write{model::OwnershipState::kKeys}, Cause::kClaimChanged}, older.revision() + 1,
              &older);
  std::erase_if(apps, [&older](const model::AppId& app) { return !IsLarge(older, app); });
  return apps;
}

}  // namespace

Admission::Admission(const model::AppId& app, const model::ClusterView& cluster,
                     const std::vector<AppTask>& tasks, Placement& placement)
    : app_(app),
      cluster_(cluster),
      placement_(placement),
      has_owners_(cluster.records().Find<model::OwnershipState>({}) != nullptr),
      needed_(AllocatedResources(tasks)) {}

std::optional<std::string> Admission::Admit(const model::Release& release) {
  std::optional<std::string> refusal = ExceededLimit(cluster_, app_, release.application);
  if (!refusal) refusal = BreachOf(cluster_.records(), app_, release.application);
  if (!refusal) refusal = Reserve(ResourcesOf(app_, release.application));
  // A further host or a change of another application may end the refusal.
  if (refusal) placement_.CountQuestion();
  return refusal;
}

std::optional<std::string> Admission::Admit(const std::string& name, const model::Job& job) {
  std::optional<std::string> refusal = ExceededLimit(name, job, AppLimitsOf(cluster_, app_));
  if (!refusal) refusal = BreachOf(cluster_.records(), {app_, name}, job);
  if (!refusal) refusal = Reserve(ResourcesOfJob(*job.spec));
  if (refusal) placement_.CountQuestion();
  return refusal;
}

std::optional<std::string> Admission::Reserve(ResourceIds resources) {
  if (!has_owners_) return std::nullopt;
  std::erase_if(resources, [this](const ResourceId& id) { return needed_.contains(id); });
  for (const ResourceId& id : resources) {
    if (const auto share = placement_.claims().MissingShare(app_, id)) return RefusalFor(*share);
  }
  if (!resources.empty() &&
      BytesOfNames(needed_) + BytesOfNames(resources) > model::AppLimits().claim_bytes)
    return "the application has too many volumes, networks and names; split it";
  needed_.merge(resources);
  return std::nullopt;
}

Decision Admission::Publish() {
  return has_owners_ ? ClaimResources(app_, needed_, cluster_, placement_.claims()) : Decision();
}

std::string RefusalFor(const model::Share& missing) {
  const std::string resource =
      absl::StrCat(missing.resource.kind_name(), " ", missing.resource.name);
  return absl::StrCat("the ", resource, " belongs to ", missing.owner.str(),
                      "; use another name, or let a user who may deploy ", missing.owner.str(),
                      " run `kvctl share add ", resource, " ", missing.app.str(), "`");
}

Decision RecordExistingUses(const model::ClusterView& cluster, model::Millis now) {
  if (cluster.records().Find<model::OwnershipState>({}) != nullptr) return {};
  const VolumeIndex volumes(cluster);
  ClaimIndex index(cluster, volumes);
  index.Refresh();
  std::map<model::AppId, ResourceIds> used;
  for (const auto& [app, view] : cluster.apps()) {
    ResourceIds& ids = used[app] = AllocatedResources(AppTasks(cluster, app, view).all());
    // A scheduled job, or a service without replicas, has no allocation.
    for (const auto& [number, release] : view.releases) {
      const bool may_run = view.desired && (number == view.desired->release ||
                                            (view.status && number == view.status->good));
      if (!may_run || ExceededLimit(cluster, app, release.application)) continue;
      ids.merge(ResourcesOf(app, release.application));
      ClaimDefinedResources(app, release.application, index);
    }
  }
  Decision decision = ClaimAllUses(used, cluster, index);
  if (decision.actions.empty()) decision.actions.push_back(WriteOfState(cluster, now));
  return decision;
}

Decision RecordMissedUses(const model::ClusterView& cluster) {
  const auto* const state = cluster.records().Find<model::OwnershipState>({});
  if (state == nullptr || HasAnyConfinement(cluster)) return {};
  model::OwnershipState next = *state;
  next.large.merge(NewlyLargeApps(cluster));
  if (next.large != state->large) return {.actions = {WriteOfRecord({}, next)}};

  const VolumeIndex volumes(cluster);
  ClaimIndex index(cluster, volumes);
  index.Refresh();
  std::map<model::AppId, ResourceIds> used;
  for (const auto& [app, view] : cluster.apps()) {
    if (!view.desired || !view.status) continue;
    if (cluster.unreadable().contains(model::KeyFor<model::Claims>({app.str()}))) continue;
    ResourceIds ids;
    if (const auto* const claims = cluster.records().Find<model::Claims>({app.str()})) {
      ids = claims->owns;
      ids.insert(claims->uses.begin(), claims->uses.end());
    }
    const size_t claimed = ids.size();
    for (const auto& [number, release] : view.releases) {
      const bool is_accepted = number == view.status->good ||
                               (number == view.status->release && !MayBeRefusal(*view.status));
      if (!is_accepted || ExceededLimit(cluster, app, release.application)) continue;
      ids.merge(ResourcesOf(app, release.application));
      if (ids.size() > claimed) ClaimDefinedResources(app, release.application, index);
    }
    if (ids.size() > claimed && BytesOfNames(ids) <= model::AppLimits().claim_bytes)
      used[app] = std::move(ids);
  }
  return ClaimAllUses(used, cluster, index);
}

Decision RestoreOwners(model::ClusterView saved, model::Millis now) {
  // The backup may be older than the owners.
  for (Action& action : RecordExistingUses(saved, now).actions)
    ApplyAction(std::move(action), saved.revision() + 1, &saved);
  const VolumeIndex volumes(saved);
  ClaimIndex index(saved, volumes);
  index.Refresh();
  Decision decision{.actions = {WriteOfState(saved, now)}};
  for (const auto& [name, confinement] : saved.records().Of<model::Confinement>())
    decision.actions.push_back(WriteOfRecord(name, confinement));
  auto shares = saved.records().Of<model::Share>();
  // A use that has outlasted its share needs one to begin again.
  for (const auto& [name, claims] : saved.records().Of<model::Claims>()) {
    for (const ResourceId& id : claims.uses) {
      const model::Share use{index.OwnerOf(id).value_or(claims.app), id, claims.app, true};
      const model::Share general{use.owner, id, model::AppId(model::Share::kAllApps)};
      if (use.owner != use.app && !shares.contains(general.record_name()))
        shares.try_emplace(use.record_name(), use);
    }
  }
  for (const model::Share& share : SharesOfOwnNames(saved, index))
    shares.try_emplace(share.record_name(), share);
  for (const auto& [name, share] : shares) {
    if (index.OwnerOf(share.resource) == share.owner)
      decision.actions.push_back(WriteOfRecord(name, share));
  }
  return decision;
}

}  // namespace keelson::schedule
