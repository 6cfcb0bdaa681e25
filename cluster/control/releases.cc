#include "cluster/control/releases.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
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
  for (auto entry = stored.releases.rbegin(); entry != stored.releases.rend(); ++entry) {
    if (entry->first < desired && !WasNeverReady(stored.status, entry->first)) return entry->first;
  }
  return Refused(
      absl::NotFoundError("no release before this one has been ready; `kvctl rollout status` lists "
                          "the releases, and `--to` selects one"));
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
    history.releases.push_back(
        {release.number, release.at, release.by, WasNeverReady(stored.status, release.number)});
  }
  co_return std::move(history);
}

Future<Rollback> RollBack(const Context& context, AppId app, std::optional<int64_t> to) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  const auto target = RollbackTarget(stored, to);
  if (!target.ok()) co_return target.status();
  const auto release = stored.releases.find(*target);
  KEELSON_CHECK(release != stored.releases.end(), "a rollback restores a stored release");
  const auto resume = [](model::DesiredState& desired, const StoredApplication&) {
    desired.paused = false;
  };
  KEELSON_AWAIT_VALUE(rollout, StoreRelease(context, app, release->second.application, resume));
  co_return Rollback{.restored = *target,
                     .rollout = std::move(rollout),
                     .never_ready = WasNeverReady(stored.status, *target)};
}

}  // namespace keelson::control
