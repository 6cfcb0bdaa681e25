#include "cluster/control/data/undelivered_edits.h"

#include "base/await.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/project_data.h"
#include "cluster/control/deploy/released_files.h"
#include "cluster/control/deploy/shipped_files.h"

namespace keelson::control {
namespace {

bool HasEditedContent(const model::MountSpec& deployed, model::MountSpec local) {
  using model::MountType;
  if (!deployed.content) UndoDataContent(&local);
  if (local.type != deployed.type || local.sealed != deployed.sealed) return false;
  if (local.type == MountType::kFile || local.type == MountType::kTree)
    return local.source != deployed.source;
  if (local.type != MountType::kData || local.source != deployed.source) return false;
  if (!deployed.content) return local.tree != deployed.tree;
  return local.content && local.content->manifest != deployed.content->manifest;
}

}  // namespace

Future<Done> ReportUndeliveredEdits(const Context& context, compose::Package package,
                                    std::set<std::string> services) {
  const AppId app = package.application.name;
  if (package.files.empty() && package.mounts.empty()) co_return Done();
  KEELSON_AWAIT_VALUE(view, ReadCluster(context, app));
  const model::Release* const current = DesiredRelease(view, app);
  if (current == nullptr) co_return Done();
  // The notices of a deployment do not apply.
  Context quiet = context;
  quiet.on_progress = nullptr;
  // Secrets that cannot be sealed are not compared.
  KEELSON_AWAIT(SealSecrets(quiet, &package));
  const DataOptions options{.keeps_other_services = true, .only_services = services};
  KEELSON_AWAIT_OK(ResolveProjectData(quiet, view, options, &package));
  for (const auto& [name, spec] : package.application.services) {
    if (!services.contains(name)) continue;
    for (const model::MountSpec& mount : spec->mounts) {
      const model::MountSpec* const deployed = FindMount(current->application, name, mount.target);
      if (deployed != nullptr && HasEditedContent(*deployed, mount))
        context.Report(DataNotice{DataNotice::Kind::kEdited, mount.target, name});
    }
  }
  co_return Done();
}

}  // namespace keelson::control
