#include "cluster/control/access/sharing.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/try.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/drivers/engine/image_name.h"
#include "cluster/model/app_limits.h"
#include "cluster/model/codec.h"
#include "cluster/model/confinement.h"
#include "cluster/schedule/admission.h"

namespace keelson::control {
namespace {

struct OwnerLookup {
  explicit OwnerLookup(const model::ClusterView& view) : volumes(view), claims(view, volumes) {
    claims.Refresh();
  }
  schedule::VolumeIndex volumes;
  schedule::ClaimIndex claims;
};

std::string KeyOfShare(const model::Share& share) {
  return model::KeyFor<model::Share>(share.record_name());
}

std::string ResourceText(const model::ResourceId& id) {
  return absl::StrCat(id.kind_name(), " ", id.name);
}

std::vector<model::Share> MissingShares(const model::ClusterView& view, const AppId& app,
                                        const model::ResourceIds& resources) {
  std::vector<model::Share> shares;
  const OwnerLookup owners(view);
  for (const model::ResourceId& id : resources) {
    if (auto share = owners.claims.MissingShare(app, id)) shares.push_back(*std::move(share));
  }
  // If the scheduler has not seen another deployment yet, either application may become the owner.
  for (const auto& [other, records] : view.apps()) {
    if (other == app || records.application() == nullptr) continue;
    if (records.status && records.status->release == records.desired->release) continue;
    for (const model::ResourceId& id : ResourcesOf(other, *records.application())) {
      if (!resources.contains(id) || owners.claims.OwnerOf(id)) continue;
      shares.push_back({other, id, app});
      shares.push_back({app, id, other});
    }
  }
  return shares;
}

// With the shares of the applications that the user may not view.
std::map<model::RecordName, SharedResource> AllShares(const model::ClusterView& view) {
  std::map<model::RecordName, SharedResource> all;
  for (const auto& [key, claims] : view.records().Of<model::Claims>()) {
    if (view.apps().contains(claims.app)) continue;
    for (const std::string& name : claims.shares) {
      const size_t slash = name.rfind('/');
      if (const auto id = model::ResourceId::Parse(name.substr(0, slash)))
        all[{name, key.name}] = {{claims.app, *id, AppId(name.substr(slash + 1))}, true};
    }
  }
  for (const auto& [key, share] : view.records().Of<model::Share>()) all[key] = {share, true};
  return all;
}

// The application from which the volume was removed, while a host remembers that.
std::optional<AppId> OwnerOfRemoved(const OwnerLookup& owners, const model::ResourceId& id) {
  if (id.kind != model::ResourceId::Kind::kVolume || owners.claims.OwnerOf(id)) return std::nullopt;
  const std::optional<model::Volume> record = owners.volumes.Reported(id.name);
  return record && record->removed ? std::optional(record->owner.app()) : std::nullopt;
}

std::vector<model::Share> MissingSharesOfRemoved(const model::ClusterView& view, const AppId& app,
                                                 const model::ResourceIds& resources) {
  std::vector<model::Share> missing;
  const OwnerLookup owners(view);
  for (const model::ResourceId& id : resources) {
    const std::optional<AppId> owner = OwnerOfRemoved(owners, id);
    if (!owner || owner == app) continue;
    const auto shares = AllShares(view);
    const model::Share own{*owner, id, app};
    const model::Share general{*owner, id, AppId(model::Share::kAllApps)};
    if (!shares.contains(own.record_name()) && !shares.contains(general.record_name()))
      missing.push_back(own);
  }
  return missing;
}

// A user who may deploy the former owner may give its names away.
Future<Done> CheckRemovedNames(const Context& context, std::vector<model::Share> missing) {
  for (const model::Share& share : missing) {
    client::Txn txn;
    txn.Else(client::Op::Put(KeyOfShare(share), model::EncodeText(share)));
    KEELSON_AWAIT_RESULT(tried, context.client.kv().CommitAsync(txn));
    if (tried.ok()) continue;
    if (!absl::IsPermissionDenied(tried.status())) co_return tried.status();
    co_return Refused(absl::FailedPreconditionError("while its data may return from the trash, " +
                                                    schedule::RefusalFor(share)));
  }
  co_return Done();
}

// The services that write to each named volume.
using WritersByVolume = std::map<std::string, std::set<std::string>>;

WritersByVolume VolumeWritersIn(const model::ApplicationSpec& application) {
  WritersByVolume writers;
  for (const auto& [name, spec] : application.services) {
    for (const model::MountSpec& mount : spec->mounts) {
      if (mount.type == model::MountType::kVolume && !mount.read_only && !mount.source.empty())
        writers[mount.source].insert(name);
    }
  }
  return writers;
}

// A stored release that waits for a share has not begun to write.
WritersByVolume NewVolumeWritersIn(const model::ClusterView& view, const OwnerLookup& owners,
                                   const model::ApplicationSpec& application) {
  WritersByVolume writers = VolumeWritersIn(application);
  if (const model::Release* const current = DesiredRelease(view, application.name)) {
    const bool needs_shares = view.records().Find<model::OwnershipState>({}) != nullptr;
    for (const auto& entry : VolumeWritersIn(current->application)) {
      const model::ResourceId id{model::ResourceId::Kind::kVolume, entry.first};
      if (!needs_shares || !owners.claims.MissingShare(application.name, id))
        writers.erase(id.name);
    }
  }
  return writers;
}

// A share alone does not show that intention: a reader or a job may have added it.
bool IsMeantToShare(const model::ClusterView& view, const model::ApplicationSpec& application,
                    const std::string& volume) {
  if (application.volumes.contains(volume) && application.volumes.at(volume).external) return true;
  const model::ResourceId id{model::ResourceId::Kind::kVolume, volume};
  return absl::c_any_of(view.records().Of<model::Share>(), [&](const auto& entry) {
    const model::Share& share = entry.second;
    return share.existing && share.app == application.name && share.resource == id;
  });
}

void AddSecondWriters(const model::ClusterView& view, const model::ApplicationSpec& application,
                      const WritersByVolume& added, const model::ApplicationSpec& other,
                      std::vector<SecondWriter>* found) {
  const auto repository = [](const model::ApplicationSpec& in, const std::string& service) {
    return engine::ReadImageName(in.services.at(service)->image).repository;
  };
  for (const auto& [volume, firsts] : VolumeWritersIn(other)) {
    if (!added.contains(volume)) continue;
    const bool is_meant =
        IsMeantToShare(view, application, volume) || IsMeantToShare(view, other, volume);
    for (const std::string& service : added.at(volume)) {
      const auto twin = absl::c_find_if(firsts, [&](const std::string& first) {
        return repository(other, first) == repository(application, service);
      });
      const bool has_twin = twin != firsts.end();
      const ServiceId writer{other.name, has_twin ? *twin : *firsts.begin()};
      found->push_back({service, volume, writer.ToString(), has_twin && !is_meant});
    }
  }
}

// The scheduler starts a release that waits for a share as soon as the share is stored.
absl::Status CheckWaitingWriters(const model::ClusterView& view, const model::Share& share) {
  if (share.resource.kind != model::ResourceId::Kind::kVolume) return absl::OkStatus();
  for (const auto& [app, records] : view.apps()) {
    const bool is_admitted = share.app == app || share.app.str() == model::Share::kAllApps;
    if (is_admitted && records.application() != nullptr &&
        VolumeWritersIn(*records.application()).contains(share.resource.name))
      KEELSON_TRY(CheckSecondWriters(view, *records.application()));
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<SecondWriter> SecondWritersOf(const model::ClusterView& view,
                                          const model::ApplicationSpec& application) {
  std::vector<SecondWriter> found;
  const OwnerLookup owners(view);
  const WritersByVolume added = NewVolumeWritersIn(view, owners, application);
  if (added.empty()) return found;
  for (const auto& [other, records] : view.apps()) {
    if (other == application.name || records.application() == nullptr) continue;
    AddSecondWriters(view, application, added, *records.application(), &found);
    // The last good release runs until the desired one is ready, and after a rollback.
    const auto good = records.releases.find(records.status ? records.status->good.value_or(0) : 0);
    if (good != records.releases.end() && good->first != records.desired->release)
      AddSecondWriters(view, application, added, good->second.application, &found);
  }
  // An owner that the user may not view presumably writes to its volume.
  for (const auto& [volume, services] : added) {
    const model::ResourceId id{model::ResourceId::Kind::kVolume, volume};
    const AppId owner = owners.claims.OwnerOf(id).value_or(application.name);
    if (owner == application.name || DesiredRelease(view, owner) != nullptr ||
        view.TasksOf(owner).empty() || owners.claims.MissingShare(application.name, id))
      continue;
    for (const std::string& service : services) found.push_back({service, volume, owner.str()});
  }
  return found;
}

absl::Status CheckSecondWriters(const model::ClusterView& view,
                                const model::ApplicationSpec& application) {
  for (const SecondWriter& writer : SecondWritersOf(view, application)) {
    if (!writer.is_copy) continue;
    return Refused(absl::FailedPreconditionError(absl::StrCat(
        writer.first, " writes to the volume ", writer.volume, ", and ", writer.service,
        " would write to it with the same image, which corrupts a database. Give the volume ",
        "another `name`, or take the other application down first. If both must write to the ",
        "volume, declare it with `external: true`")));
  }
  return absl::OkStatus();
}

absl::Status CheckAdmissible(const model::ClusterView& view,
                             const model::ApplicationSpec& application,
                             const std::map<std::string, int64_t>& scale) {
  std::optional<std::string> refusal =
      ExceededLimit(application, scale, AppLimitsOf(view, application.name));
  if (!refusal) refusal = BreachOf(view.records(), application.name, application);
  return refusal ? Refused(absl::FailedPreconditionError(*refusal)) : absl::OkStatus();
}

Future<Done> ObtainShares(const Context& context, model::ClusterView* view, AppId app,
                          model::ResourceIds resources, ShareMode mode) {
  std::vector<model::Share> of_removed = MissingSharesOfRemoved(*view, app, resources);
  if (!of_removed.empty()) KEELSON_AWAIT_OK(CheckRemovedNames(context, std::move(of_removed)));
  std::vector<model::Share> missing = MissingShares(*view, app, resources);
  std::set<std::string> seen;
  for (size_t i = 0; i < missing.size(); ++i) {
    const model::Share share = missing[i];
    const std::string key = KeyOfShare(share);
    if (!seen.insert(key).second) continue;
    const std::string value = model::EncodeText(share);
    // The store also checks the permission for the branch that it does not take.
    client::Txn txn;
    txn.Else(client::Op::Put(key, value));
    if (mode == ShareMode::kStore) txn.Then(client::Op::Put(key, value));
    KEELSON_AWAIT_RESULT(written, context.client.kv().CommitAsync(txn));
    if (absl::IsPermissionDenied(written.status())) {
      // Under an older scheduler, no record shows which uses exist already.
      if (view->records().Find<model::OwnershipState>({}) == nullptr) break;
      co_return Refused(absl::FailedPreconditionError(schedule::RefusalFor(share)));
    }
    if (!written.ok()) co_return written.status();
    view->Apply(key, &value, 0, model::ClusterView::From::kUnordered).IgnoreError();
    // A wildcard needs a share of each name around it, and lacks one at a time.
    if (share.resource.kind == model::ResourceId::Kind::kDomain) {
      for (model::Share& next : MissingShares(*view, app, resources))
        missing.push_back(std::move(next));
    }
    if (share.owner == app) continue;
    context.Report(
        DataNotice{DataNotice::Kind::kShared, ResourceText(share.resource), share.owner.str()});
  }
  co_return Done();
}

std::vector<SharedResource> SharedResourcesIn(const model::ClusterView& view) {
  const OwnerLookup owners(view);
  std::map<model::RecordName, SharedResource> all = AllShares(view);
  for (const auto& [key, claims] : view.records().Of<model::Claims>()) {
    for (const model::ResourceId& id : claims.uses) {
      const model::Share use{owners.claims.OwnerOf(id).value_or(claims.app), id, claims.app};
      if (use.owner == use.app) continue;
      const auto general =
          all.find(model::Share{use.owner, id, AppId(model::Share::kAllApps)}.record_name());
      const bool is_general = general != all.end();
      if (is_general) general->second.is_used = true;
      all.try_emplace(use.record_name(), SharedResource{use, is_general}).first->second.is_used =
          true;
    }
  }
  std::vector<SharedResource> list;
  list.reserve(all.size());
  for (auto& [key, one] : all) {
    if (owners.claims.OwnerOf(one.share.resource) != one.share.app) list.push_back(std::move(one));
  }
  return list;
}

Future<Done> AddShare(const Context& context, model::ResourceId resource, AppId app) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  std::optional<AppId> owner = OwnerLookup(view).claims.OwnerOf(resource);
  if (!owner) owner = OwnerOfRemoved(OwnerLookup(view), resource);
  if (!owner) {
    co_return Refused(absl::NotFoundError(
        absl::StrCat("no application owns a ", ResourceText(resource),
                     "; give its full name, such as shop_default, and deploy its owner first")));
  }
  if (owner == app)
    co_return Refused(
        absl::InvalidArgumentError(absl::StrCat(app.str(), " owns the ", ResourceText(resource))));
  const model::Share share{*owner, resource, app};
  if (absl::Status sole = CheckWaitingWriters(view, share); !sole.ok()) co_return sole;
  KEELSON_AWAIT_OK(context.client.kv().PutAsync(KeyOfShare(share), model::EncodeText(share)));
  // The other application's users see the share once the scheduler has published it.
  const auto published = [&share](const model::ClusterView& next) -> GoalState {
    const auto* const claims = next.records().Find<model::Claims>({share.owner.str()});
    if (claims != nullptr && claims->shares.contains(share.record_name().name)) return Reached();
    return UnderWay{.timeout = absl::Seconds(30),
                    .error = absl::DeadlineExceededError(
                        "the share is stored, but no scheduler has applied it yet; check "
                        "that the managers run this version")};
  };
  ClusterWatch watch(context, owner);
  KEELSON_AWAIT_OK(watch.WaitFor(published, {.needs_scheduler = false}));
  co_return Done();
}

Future<std::vector<std::string>> RemoveShare(const Context& context, model::ResourceId resource,
                                             AppId app) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context));
  client::Txn txn;
  std::map<model::RecordName, SharedResource> shares = AllShares(view);
  std::set<std::string> remaining;
  for (const auto& [key, one] : shares) {
    if (one.share.resource != resource) continue;
    if (one.share.app == app)
      txn.Then(client::Op::Delete(client::KeyRange::Key(KeyOfShare(one.share))));
    if (one.share.app != app) remaining.insert(one.share.app.str());
  }
  if (txn.then_ops().empty()) {
    co_return Refused(
        absl::NotFoundError(absl::StrCat("the ", ResourceText(resource), " has no share for ",
                                         app.str(), "; `kvctl share ls` lists the shares")));
  }
  KEELSON_AWAIT_OK(context.client.kv().CommitAsync(txn));
  std::vector<std::string> users;
  for (const auto& [key, claims] : view.records().Of<model::Claims>()) {
    if (claims.uses.contains(resource) && !remaining.contains(key.name) &&
        !remaining.contains(model::Share::kAllApps))
      users.push_back(key.name);
  }
  co_return users;
}

}  // namespace keelson::control
