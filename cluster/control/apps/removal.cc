#include "cluster/control/apps/removal.h"

#include <utility>

#include "absl/algorithm/container.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/application_store.h"
#include "cluster/control/images/image_tags.h"
#include "cluster/control/waits/cluster_watch.h"
#include "cluster/control/waits/task_reporter.h"
#include "cluster/model/keys.h"

namespace keelson::control {
namespace {

// An orphaned task has no desired state whose deletion would end it, so its allocation is deleted.
// Yields whether the application has any task.
Future<bool> RemoveOrphans(const Context& context, AppId app) {
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  const auto tasks = view.TasksOf(app);
  for (const auto* const entry : tasks) {
    const model::TaskId& id = entry->first;
    if (!entry->second.allocation || !entry->second.allocation->adopted) continue;
    client::Txn txn;
    txn.Then(client::Op::Delete(client::KeyRange::Key(model::AllocationKey(id))))
        .Then(client::Op::Delete(client::KeyRange::Key(model::EndpointKey(id))));
    KEELSON_AWAIT_RESULT(deleted, context.client.kv().CommitAsync(txn));
    if (absl::IsPermissionDenied(deleted.status())) {
      co_return Refused(absl::PermissionDeniedError(
          "permission denied: only an admin may remove the orphaned containers of " + app.str()));
    }
    if (!deleted.ok()) co_return deleted.status();
  }
  co_return !tasks.empty();
}

}  // namespace

Future<Removal> RemoveApplication(const Context& context, AppId app, VolumePolicy policy) {
  KEELSON_AWAIT_VALUE(stored, ReadApplication(context, app));
  Removal removal{.app = app};
  const model::Release* const release = stored.DesiredRelease();
  if (policy == VolumePolicy::kRemove && release != nullptr) {
    KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
    removal.volumes = {release->application, VolumesOwnedBy(view, app, release->application)};
  }
  if (release != nullptr) {
    // Removed data may return from the trash or a backup, and host paths are never removed.
    const auto which =
        policy == VolumePolicy::kKeep ? TaggedServices::kAll : TaggedServices::kWithData;
    // A full store accepts only deletions, and must still let an application go.
    KEELSON_AWAIT_RESULT(tagged, TagDeployedImages(context, app, which));
    if (!tagged.ok() && !absl::IsResourceExhausted(tagged.status())) co_return tagged.status();
  }
  KEELSON_AWAIT_VALUE(deletion, context.client.kv().DeleteAsync(
                                    client::KeyRange::Key(model::DesiredStateKey(app))));
  removal.was_known = deletion.deleted > 0 || !stored.releases.empty();
  if (deletion.deleted == 0) {
    KEELSON_AWAIT_VALUE(has_tasks, RemoveOrphans(context, app));
    removal.was_known |= has_tasks;
  }
  co_return std::move(removal);
}

Future<Done> WaitForRemoval(const Context& context, AppId app) {
  TaskReporter reporter(context, app);
  const auto removed = [&](const model::ClusterView& view) {
    reporter.Report(view);
    return status::Removed(view, app);
  };
  ClusterWatch watch(context, app);
  KEELSON_AWAIT_OK(watch.WaitFor(removed));
  co_return Done();
}

void UseVolumesOfFile(const model::VolumeSpecs& file, UnlistedVolumes unlisted, Removal* removal) {
  if (!removal->volumes) removal->volumes = Removal::Volumes();
  model::VolumeSpecs& named = removal->volumes->spec.volumes;
  for (const auto& [name, volume] : file) named[name].external |= volume.external;
  for (auto& [name, volume] : named) {
    volume.external |= unlisted == UnlistedVolumes::kKeep && !file.contains(name);
  }
  std::erase_if(removal->volumes->known, [&named](const VolumeCopy& copy) {
    return named.contains(copy.name) && named.at(copy.name).external;
  });
}

Future<RemovedVolumes> RemoveVolumesOf(const Context& context, Removal removal, Disposal disposal) {
  KEELSON_CHECK(removal.volumes.has_value(), "volumes are removed only on request");
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, removal.app));
  std::vector<VolumeCopy>& copies = removal.volumes->known;
  for (const VolumeCopy& copy : VolumesOwnedBy(view, removal.app, removal.volumes->spec)) {
    const bool is_known = absl::c_any_of(copies, [&copy](const VolumeCopy& other) {
      return other.name == copy.name && other.host == copy.host;
    });
    if (!is_known) copies.push_back(copy);
  }
  RemovedVolumes removed{.count = copies.size()};
  for (const auto& [name, record] : view.resources().volumes()) {
    const bool is_own = record.kind == model::DataKind::kNamedVolume && !record.removed &&
                        record.owner.app() == removal.app;
    if (is_own && !removal.volumes->spec.volumes.contains(name)) removed.unlisted.insert(name);
  }
  if (!copies.empty()) KEELSON_AWAIT_OK(RemoveVolumeCopies(context, std::move(copies), disposal));
  co_return std::move(removed);
}

}  // namespace keelson::control
