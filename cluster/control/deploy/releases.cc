#include "cluster/control/deploy/releases.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "cluster/control/access/sharing.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/deploy.h"
#include "cluster/control/deploy/one_offs.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/control/deploy_view.h"
#include "cluster/control/images/image_choice.h"
#include "cluster/control/images/image_survey.h"
#include "cluster/model/ingress_records.h"
#include "cluster/model/merge.h"
#include "cluster/schedule/rollback.h"

namespace keelson::control {
namespace {

// Whether a change such as `scale` has made the result of a rollback the desired release.
bool DesiresRestoredRelease(const StoredApplication& stored) {
  const model::Release* const desired = stored.DesiredRelease();
  if (desired == nullptr) return false;
  const model::Release& newest = stored.releases.rbegin()->second;
  return newest.by == schedule::kAuthorOfMixtures ? desired == &newest : desired != &newest;
}

absl::StatusOr<int64_t> RollbackTarget(const StoredApplication& stored, std::optional<int64_t> to) {
  if (to) {
    if (stored.releases.contains(*to)) return *to;
    return Refused(absl::NotFoundError(absl::StrCat(
        "release ", *to, " is not kept; `kvctl rollout status` lists the releases that are")));
  }
  const int64_t desired = stored.desired ? stored.desired->release : 0;
  // An earlier release would take back what the automatic rollback has spared.
  if (stored.ActiveRelease() != stored.DesiredRelease()) return stored.ActiveRelease()->number;
  if (DesiresRestoredRelease(stored)) return desired;
  const model::Release* const present = stored.DesiredRelease();
  bool has_equal = false;
  for (auto entry = stored.releases.rbegin(); entry != stored.releases.rend(); ++entry) {
    if (entry->first >= desired || WasNeverReady(stored.status, entry->first)) continue;
    if (present == nullptr ||
        !model::IsSameInAnyOrder(entry->second.application, present->application))
      return entry->first;
    has_equal = true;
  }
  return Refused(absl::NotFoundError(
      absl::StrCat("no release before this one ", has_equal ? "differs from it and " : "",
                   "has been ready; `kvctl rollout status` lists the releases, and `--to` selects "
                   "one")));
}

// Without `--to`, the user expects a change. A still earlier release could be more than is wanted.
absl::Status CheckChanges(const model::ClusterView& tasks, const StoredApplication& stored,
                          std::optional<int64_t> to, int64_t target) {
  const model::Release* const present = stored.DesiredRelease();
  if (to || present == nullptr || present != stored.ActiveRelease() || present->number == target)
    return absl::OkStatus();
  model::ApplicationSpec restored = stored.releases.at(target).application;
  const std::vector<std::string> notes = SpareOneOffs(tasks, stored, &restored);
  if (notes.empty() || !model::IsSameInAnyOrder(restored, present->application))
    return absl::OkStatus();
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      "a return to release ", target, " would change nothing: ", absl::StrJoin(notes, "; "),
      "; `kvctl rollout status` lists the releases, and `--to` selects an earlier one")));
}

std::optional<RollbackPreview::Downgrade> DowngradeOf(const std::string& service,
                                                      const model::ServiceSpec& from,
                                                      const model::ServiceSpec& to) {
  RollbackPreview::Downgrade downgrade{service, from.image, to.image};
  if (from.pinned && to.pinned) {
    if (ShortDigest(*from.pinned) == ShortDigest(*to.pinned)) return std::nullopt;
    if (from.image != to.image) return downgrade;
    absl::StrAppend(&downgrade.from, " (", ShortDigest(*from.pinned), ")");
    absl::StrAppend(&downgrade.to, " (", ShortDigest(*to.pinned), ")");
  }
  if (downgrade.from == downgrade.to) return std::nullopt;
  return downgrade;
}

// A release that publishes port 80 itself may return, because it ends the application's routes.
void ForgetOwnRoutes(const AppId& app, model::ClusterView* view) {
  std::vector<std::string> keys;
  for (const auto& [name, route] : view->records().Of<model::Route>()) {
    if (route.app == app) keys.push_back(model::KeyFor<model::Route>(name));
  }
  for (const std::string& key : keys) view->Apply(key, nullptr, view->revision() + 1).IgnoreError();
}

}  // namespace

Future<ReleaseHistory> ListReleases(const Context& context, AppId app) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  if (stored.releases.empty()) co_return NoSuchApplication(app);
  const model::DesiredState desired = stored.desired.value_or(model::DesiredState());
  ReleaseHistory history{
      .status = stored.status,
      .latest = {app, desired.release, desired.attempt, stored.desired_revision}};
  for (auto entry = stored.releases.rbegin(); entry != stored.releases.rend(); ++entry) {
    const model::Release& release = entry->second;
    history.releases.push_back({release.number, release.at, release.by,
                                WasNeverReady(stored.status, release.number), release.commit});
  }
  co_return std::move(history);
}

Future<RollbackPreview> PreviewRollback(const Context& context, AppId app,
                                        std::optional<int64_t> to) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  const auto target = RollbackTarget(stored, to);
  if (!target.ok()) co_return target.status();
  RollbackPreview preview{.release = *target};
  const model::Release* const active = stored.ActiveRelease();
  if (active == nullptr) co_return std::move(preview);
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  if (absl::Status changes = CheckChanges(view, stored, to, *target); !changes.ok())
    co_return changes;
  const model::ApplicationSpec& restored = stored.releases.at(*target).application;
  for (const auto& [name, spec] : active->application.services) {
    if (!restored.services.contains(name) || !HasStoredData(view, restored, name)) continue;
    if (auto downgrade = DowngradeOf(name, *spec, *restored.services.at(name)))
      preview.downgrades.push_back(*std::move(downgrade));
  }
  co_return std::move(preview);
}

Future<Rollback> RollBack(const Context& context, AppId app, std::optional<int64_t> to) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  const auto target = RollbackTarget(stored, to);
  if (!target.ok()) co_return target.status();
  compose::Package package{.application = stored.releases.at(*target).application};
  Rollback rollback{.restored = *target, .never_ready = WasNeverReady(stored.status, *target)};
  // The one-offs of a release that was never ready may still have to run.
  if (!rollback.never_ready) {
    KEELSON_AWAIT_VALUE(tasks, ReadAppView(context, app));
    if (absl::Status changes = CheckChanges(tasks, stored, to, *target); !changes.ok())
      co_return changes;
    rollback.notes = SpareOneOffs(tasks, stored, &package.application);
    const model::Release* const active = stored.ActiveRelease();
    rollback.only_one_offs_differ =
        active != nullptr && !rollback.notes.empty() &&
        model::IsSameInAnyOrder(package.application, active->application);
  }
  const model::ApplicationSpec& spec = package.application;
  KEELSON_AWAIT_VALUE(view, ReadForDeployment(context, package));
  ForgetOwnRoutes(app, &view);
  const Replicas scale = stored.desired ? stored.desired->scale : Replicas();
  if (absl::Status valid = CheckRelease(view, spec, scale); !valid.ok()) co_return valid;
  KEELSON_AWAIT_OK(ObtainShares(context, &view, app, ResourcesOf(app, spec), ShareMode::kStore));
  const auto resume = [&](model::DesiredState& desired, const StoredApplication&) {
    RecoverRenewals(view, spec, &desired);
    desired.paused = false;
  };
  KEELSON_AWAIT_VALUE(rollout,
                      StoreRelease(context, app, spec, resume, stored.releases.at(*target).commit));
  rollback.rollout = std::move(rollout);
  co_return std::move(rollback);
}

}  // namespace keelson::control
