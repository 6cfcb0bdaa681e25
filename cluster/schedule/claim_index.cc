#include "cluster/schedule/claim_index.h"

#include "cluster/model/registry_records.h"

namespace keelson::schedule {
namespace {

// The record of a removed volume counts while a host has an outdated copy.
std::optional<model::AppId> RecordedOwner(const VolumeIndex& volumes, const std::string& name) {
  const std::optional<model::Volume> record = volumes.Reported(name);
  if (!record || (record->removed && volumes.HostsWithCopy(name).empty())) return std::nullopt;
  return record->owner.app();
}

// The copies of a global service have no record.
std::optional<model::AppId> OwnerOfGlobalCopy(const model::ClusterView& view,
                                              const VolumeIndex& volumes, const std::string& name) {
  for (const std::string& host : volumes.HostsWithCopy(name)) {
    if (volumes.IsGlobalCopy(name, host))
      return view.hosts().at(host).info->volume_records.at(name).owner.app();
  }
  return std::nullopt;
}

// Permissions for a service outside any application are granted under the service's name.
std::optional<model::AppId> OwnerOfRegistration(const model::ClusterView& view,
                                                const std::string& name) {
  const auto& all = view.records().Of<model::Registration>();
  const auto first = all.lower_bound({name + "/"});
  if (first == all.end() || !first->first.name.starts_with(name + "/")) return std::nullopt;
  return model::AppId::Parse(name);
}

// An application must be able to return from `kvctl down`, and to come after its guests.
std::optional<model::AppId> OwnerOfDefaultNetwork(std::string_view name) {
  constexpr std::string_view kSuffix = "_default";
  if (!name.ends_with(kSuffix)) return std::nullopt;
  return model::AppId::Parse(name.substr(0, name.size() - kSuffix.size()));
}

bool IsAround(const std::string& domain, const std::string& wildcard) {
  return "*." + domain == wildcard || model::WildcardOver(domain) == wildcard;
}

}  // namespace

void ClaimIndex::Refresh() {
  std::set<model::AppId> apps = std::exchange(added_, {});
  const bool complete = view_.changes().Read(&mark_, [&apps](const model::ChangeLog::Entry& entry) {
    if (const auto* const app = std::get_if<model::AppId>(&entry)) apps.insert(*app);
  });
  if (!complete) {
    ++version_;
    holders_.clear();
    counted_.clear();
    for (const auto& [key, claims] : view_.records().Of<model::Claims>()) Count(claims);
  }
  if (complete && apps.empty()) return;
  for (const model::AppId& app : apps) Read(app);
  if (!complete) shares_.clear();
  for (const auto& [key, share] : view_.records().Of<model::Share>()) {
    if (complete && !apps.contains(share.owner)) continue;
    shares_[share.owner].insert(key.name);
    ++version_;
  }
}

const std::set<std::string>& ClaimIndex::SharesOf(const model::AppId& owner) const {
  static const auto* const none = new std::set<std::string>;
  const auto found = shares_.find(owner);
  return found != shares_.end() ? found->second : *none;
}

void ClaimIndex::Add(const model::Claims& claims) {
  // Claims that are given up count until their record has changed.
  model::Claims all = counted_[claims.app];
  all.app = claims.app;
  all.owns.insert(claims.owns.begin(), claims.owns.end());
  all.uses.insert(claims.uses.begin(), claims.uses.end());
  Count(all);
  added_.insert(claims.app);
}

void ClaimIndex::Read(const model::AppId& app) {
  shares_.erase(app);
  const auto* const stored = view_.records().Find<model::Claims>({app.str()});
  if (stored != nullptr) return Count(*stored);
  Count({.app = app});
  counted_.erase(app);
}

void ClaimIndex::Count(const model::Claims& claims) {
  model::Claims& counted = counted_[claims.app];
  if (counted.owns == claims.owns && counted.uses == claims.uses) return;
  ++version_;
  const auto replace = [&](Role role, const model::ResourceIds& from,
                           const model::ResourceIds& to) {
    for (const model::ResourceId& id : from) {
      holders_[id].erase({role, claims.app});
      if (holders_[id].empty()) holders_.erase(id);
    }
    for (const model::ResourceId& id : to) holders_[id].emplace(role, claims.app);
  };
  replace(Role::kOwner, counted.owns, claims.owns);
  replace(Role::kUser, counted.uses, claims.uses);
  counted = claims;
}

std::optional<model::AppId> ClaimIndex::OwnerOf(const model::ResourceId& resource) const {
  using Kind = model::ResourceId::Kind;
  std::optional<model::AppId> owner;
  if (resource.kind == Kind::kVolume) owner = RecordedOwner(volumes_, resource.name);
  if (resource.kind == Kind::kNetwork) owner = OwnerOfDefaultNetwork(resource.name);
  if (owner) return owner;
  const auto holders = holders_.find(resource);
  const auto* const first = holders != holders_.end() ? &*holders->second.begin() : nullptr;
  if (first != nullptr && first->first == Role::kOwner) return first->second;
  if (resource.kind == Kind::kVolume) owner = OwnerOfGlobalCopy(view_, volumes_, resource.name);
  if (resource.kind == Kind::kService) owner = OwnerOfRegistration(view_, resource.name);
  // If the owner has left, its first user takes its place.
  return owner || first == nullptr ? owner : first->second;
}

std::optional<model::Share> ClaimIndex::MissingShare(const model::AppId& app,
                                                     const model::ResourceId& resource) const {
  const auto own = counted_.find(app);
  if (own != counted_.end() && own->second.Has(resource)) return std::nullopt;
  const std::optional<model::AppId> owner = OwnerOf(resource);
  if (!owner && resource.kind == model::ResourceId::Kind::kDomain) {
    // A new name takes its visitors away from the wildcard that covers it.
    const model::ResourceId wildcard{resource.kind, model::WildcardOver(resource.name)};
    if (wildcard != resource) return OwnerOf(wildcard) ? MissingShare(app, wildcard) : std::nullopt;
    // A new wildcard gets the visitors of the names around it whenever those have no route.
    for (auto held = holders_.lower_bound({resource.kind, ""});
         held != holders_.end() && held->first.kind == resource.kind; ++held) {
      if (!IsAround(held->first.name, wildcard.name)) continue;
      if (auto share = MissingShare(app, held->first)) return share;
    }
  }
  if (!owner || owner == app) return std::nullopt;
  const auto* const published = view_.records().Find<model::Claims>({owner->str()});
  for (const model::AppId& user : {app, model::AppId(model::Share::kAllApps)}) {
    const std::string name = model::Share{*owner, resource, user}.record_name().name;
    if (SharesOf(*owner).contains(name) ||
        (published != nullptr && published->shares.contains(name)))
      return std::nullopt;
  }
  return model::Share{*owner, resource, app};
}

}  // namespace keelson::schedule
