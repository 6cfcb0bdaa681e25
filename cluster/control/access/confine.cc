#include "cluster/control/access/confine.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/model/codec.h"

namespace keelson::control {
namespace {

// Of its containers, and of the releases from which it may get new ones.
model::Exceptions ExceptionsInUse(const model::ClusterView& view,
                                  const model::Confinement& confinement) {
  model::Exceptions missing;
  for (const auto* const task : view.TasksOf(confinement.app)) {
    const std::optional<model::Allocation>& one = task->second.allocation;
    if (!one) continue;
    missing.merge(MissingExceptions(confinement, {.networks = one->networks,
                                                  .services = {{one->service(), one->spec}},
                                                  .volumes = one->volumes}));
  }
  const auto found = view.apps().find(confinement.app);
  if (found == view.apps().end() || !found->second.desired) return missing;
  const model::RolloutStatus status = found->second.status.value_or(model::RolloutStatus());
  const int64_t desired = found->second.desired->release;
  const bool is_given_up =
      status.release == desired && status.step == model::RolloutStatus::Step::kRolledBack;
  for (const auto& [number, release] : found->second.releases) {
    if (number == status.good || (number == desired && !is_given_up))
      missing.merge(MissingExceptions(confinement, release.application));
  }
  return missing;
}

absl::Status CheckConfinable(const model::ClusterView& view,
                             const model::Confinement& confinement) {
  for (const auto& [name, host] : view.hosts()) {
    if (!host.info || host.info->features.contains(model::kConfinementFeature)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the agent of ", name, " is too old to confine applications; upgrade it"));
  }
  const model::Exceptions missing = ExceptionsInUse(view, confinement);
  if (missing.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      confinement.app.str(),
      " uses settings that a confined application may not; deploy it without them, or add --allow ",
      absl::StrJoin(missing, " --allow ")));
}

}  // namespace

Future<Done> Confine(const Context& context, AppId app, std::optional<model::Exceptions> allow) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  const model::RecordName name{app.str()};
  const auto* const stored = view.records().Find<model::Confinement>(name);
  if (!allow && stored != nullptr) allow = stored->allow;
  const model::Confinement confinement{app, allow.value_or(model::Exceptions())};
  if (absl::Status possible = CheckConfinable(view, confinement); !possible.ok())
    co_return Refused(possible);
  KEELSON_AWAIT_OK(context.client.kv().PutAsync(model::KeyFor<model::Confinement>(name),
                                                model::EncodeText(confinement)));
  co_return Done();
}

Future<Done> LiftConfinement(const Context& context, AppId app) {
  const std::string key = model::KeyFor<model::Confinement>({app.str()});
  KEELSON_AWAIT_OK(context.client.kv().DeleteAsync(client::KeyRange::Key(key)));
  co_return Done();
}

}  // namespace keelson::control
