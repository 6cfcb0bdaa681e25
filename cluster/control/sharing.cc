#include "cluster/control/sharing.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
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

}  // namespace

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
  const std::vector<model::Share> missing = MissingShares(*view, app, resources);
  for (const model::Share& share : missing) {
    const std::string key = KeyOfShare(share);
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
  const std::optional<AppId> owner = OwnerLookup(view).claims.OwnerOf(resource);
  if (!owner) {
    co_return Refused(absl::NotFoundError(
        absl::StrCat("no application owns a ", ResourceText(resource),
                     "; give its full name, such as shop_default, and deploy its owner first")));
  }
  if (owner == app)
    co_return Refused(
        absl::InvalidArgumentError(absl::StrCat(app.str(), " owns the ", ResourceText(resource))));
  const model::Share share{*owner, resource, app};
  KEELSON_AWAIT_OK(context.client.kv().PutAsync(KeyOfShare(share), model::EncodeText(share)));
  // The other application's users see the share once the scheduler has published it.
  constexpr int kPolls = 300;
  const std::string key = model::KeyFor<model::Claims>({owner->str()});
  for (int poll = 0; poll < kPolls; ++poll) {
    KEELSON_AWAIT_VALUE(read, context.client.kv().GetAsync(client::KeyRange::Key(key)));
    const auto claims = model::DecodeText<model::Claims>(read.kvs.empty() ? "" : read.kvs[0].value);
    if (claims.ok() && claims->shares.contains(share.record_name().name)) co_return Done();
    KEELSON_AWAIT(context.Sleep(absl::Milliseconds(100)));
  }
  co_return client::WithOutcome(
      absl::DeadlineExceededError("the share is stored, but no scheduler has applied it yet; check "
                                  "that the managers run this version"),
      client::Outcome::kUnknown);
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
