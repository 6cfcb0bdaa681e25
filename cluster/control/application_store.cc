#include "cluster/control/application_store.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "client/keelson/range_reader.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/service_selection.h"
#include "cluster/model/app_limits.h"
#include "cluster/model/keys.h"
#include "cluster/model/merge.h"
#include "cluster/schedule/release_changes.h"
#include "cluster/schedule/update_policy.h"

namespace keelson::control {
namespace {

// Reads the cluster only for a number that a small cluster refuses.
Future<Done> CheckScale(const Context& context, const StoredApplication& stored,
                        const model::DesiredState& desired) {
  const auto release = stored.releases.find(desired.release);
  if (release == stored.releases.end() || !stored.desired || desired.scale == stored.desired->scale)
    co_return Done();
  const model::ApplicationSpec& application = release->second.application;
  if (!ExceededLimit(application, desired.scale, {})) co_return Done();
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, stored.app));
  if (const auto exceeded =
          ExceededLimit(application, desired.scale, AppLimitsOf(view, stored.app)))
    co_return Refused(absl::FailedPreconditionError(*exceeded));
  co_return Done();
}

// Commits `txn` together with `desired`, unless the desired state has changed since `stored`.
Future<Rollout> CommitDesiredState(const Context& context, const StoredApplication& stored,
                                   model::DesiredState desired, client::Txn txn) {
  KEELSON_CHECK(stored.desired.has_value() == (stored.desired_revision != 0),
                "only a stored desired state has a revision");
  KEELSON_AWAIT_OK(CheckScale(context, stored, desired));
  const std::string key = model::DesiredStateKey(stored.app);
  txn.If(client::Compare::ModRevision(key).Equals(stored.desired_revision))
      .Then(client::Op::Put(key, model::ToJson(desired)));
  KEELSON_AWAIT_VALUE(committed, context.client.kv().CommitAsync(txn));
  if (!committed.succeeded) {
    co_return Refused(
        absl::AbortedError(absl::StrCat("another user changed ", stored.app.str(),
                                        " at the same time; check its state and try again")));
  }
  co_return Rollout{.app = stored.app,
                    .release = desired.release,
                    .attempt = desired.attempt,
                    .revision = committed.header.revision,
                    .requested = desired};
}

}  // namespace

const model::Release* StoredApplication::DesiredRelease() const {
  if (!desired) return nullptr;
  const auto found = releases.find(desired->release);
  return found != releases.end() ? &found->second : nullptr;
}

const model::Release* StoredApplication::ActiveRelease() const {
  const bool is_back = desired && schedule::IsRollback(status) &&
                       status.release == desired->release && status.attempt == desired->attempt;
  const auto restored = is_back ? releases.find(status.good.value_or(0)) : releases.end();
  return restored != releases.end() ? &restored->second : DesiredRelease();
}

absl::Status NoSuchApplication(const AppId& app) {
  return Refused(absl::NotFoundError(
      absl::StrCat("there is no application ", app.str(), "; `kvctl ls` lists the applications")));
}

Future<StoredApplication> ReadApplication(const Context& context, AppId app) {
  constexpr absl::Duration kTimeout = absl::Seconds(3);
  client::RangeReader reader(context.client.kv(), client::KeyRange::Prefix(model::AppPrefix(app)),
                             {}, {.timeout = kTimeout});
  StoredApplication stored{.app = app};
  model::ClusterView view;
  while (!reader.done()) {
    KEELSON_AWAIT_VALUE(page, reader.NextAsync());
    for (const client::KeyValue& pair : page) {
      const absl::Status applied = view.Apply(pair.key, &pair.value, pair.mod_revision);
      if (!applied.ok()) co_return UnreadableApplication(app, applied);
      if (pair.key == model::DesiredStateKey(app)) stored.desired_revision = pair.mod_revision;
    }
  }
  if (const auto found = view.apps().find(app); found != view.apps().end()) {
    stored.desired = found->second.desired;
    stored.status = found->second.status.value_or(model::RolloutStatus());
    stored.releases = found->second.releases;
  }
  co_return std::move(stored);
}

Future<Rollout> EditDesiredState(const Context& context, AppId app, DesiredStateEdit edit) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  if (!stored.desired) co_return NoSuchApplication(app);
  if (const model::Release* const active = stored.ActiveRelease();
      active != stored.DesiredRelease()) {
    stored.desired->release = active->number;
    ++stored.desired->attempt;
  }
  KEELSON_AWAIT_VALUE(view, ReadAppView(context, app));
  model::DesiredState desired = *stored.desired;
  if (const model::Release* const release = stored.DesiredRelease())
    RecoverRenewals(view, release->application, &desired);
  edit(desired, stored);
  KEELSON_CHECK(desired.release == stored.desired->release, "only StoreRelease picks a release");
  KEELSON_CHECK(desired.attempt >= stored.desired->attempt, "attempts never decrease");
  KEELSON_AWAIT_RESULT(rollout, CommitDesiredState(context, stored, std::move(desired), {}));
  co_return rollout;
}

Future<Rollout> StoreRelease(const Context& context, AppId app, model::ApplicationSpec spec,
                             DesiredStateEdit edit, std::optional<std::string> commit) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  model::DesiredState desired = stored.desired.value_or(model::DesiredState());
  client::Txn txn;
  const model::Release* const current = stored.DesiredRelease();
  // Each release from `good` on may be the good one when the scheduler sees this one.
  const bool drops = absl::c_any_of(stored.releases, [&](const auto& one) {
    return stored.status.good <= one.first &&
           schedule::DropsNewerPart(one.second.application, spec);
  });
  // A rollback may have stored a later release, and a rollout leads to a higher number.
  if (current != nullptr && stored.status.good <= current->number &&
      model::IsSameInAnyOrder(current->application, spec) &&
      (!drops || schedule::IsDropIntended(*current))) {
    // The release may have failed, or have lost tasks since, so the scheduler tries it again.
    ++desired.attempt;
  } else {
    desired.release = stored.releases.empty() ? 1 : stored.releases.rbegin()->first + 1;
    model::Release release{.number = desired.release,
                           .at = context.now(),
                           .by = context.user,
                           .application = std::move(spec),
                           .commit = std::move(commit)};
    if (drops) schedule::MarkDropAsIntended(&release);
    const std::string key = model::ReleaseKey(app, release.number);
    txn.If(client::Compare::Version(key).Equals(0))
        .Then(client::Op::Put(key, model::ToJson(release)));
  }
  const int64_t number = desired.release;
  edit(desired, stored);
  KEELSON_CHECK(desired.release == number, "the desired state names the release that is stored");
  KEELSON_AWAIT_RESULT(rollout,
                       CommitDesiredState(context, stored, std::move(desired), std::move(txn)));
  co_return rollout;
}

}  // namespace keelson::control
