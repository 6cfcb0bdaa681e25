#include "cluster/control/data/project_data.h"

#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/data/anonymous_volumes.h"
#include "cluster/control/data/data_checks.h"
#include "cluster/control/data/nested_volumes.h"
#include "cluster/control/deploy/released_files.h"
#include "cluster/control/volumes/volume_checks.h"

namespace keelson::control {
namespace {

using compose::Mount;
using model::MountSpec;
using model::MountType;

MountSpec AsData(MountSpec spec, const Mount::Place& place) {
  spec.content = {.subpath = place.subpath, .is_file = place.is_file};
  if (spec.type != MountType::kData) {
    spec.content->replaces = std::exchange(spec.type, MountType::kData);
    spec.tree = spec.source;
  }
  spec.source = place.volume;
  spec.owner.reset();
  spec.owned_tree.clear();
  return spec;
}

// Returns the volumes that are, or are about to be, a directory of Docker Compose, with its path.
std::map<std::string, std::string> VolumesInPlace(const model::ClusterView& view,
                                                  const DataOptions& options,
                                                  const std::vector<DataPath>& paths) {
  std::map<std::string, std::string> volumes;
  for (const DataPath& path : paths) {
    const auto record = ValidRecordOf(view, path.volume);
    if (record && !record->path.empty() && !absl::c_linear_search(options.new_volumes, path.volume))
      volumes[path.volume] = absl::StrCat(record->path, " on ", record->host);
    for (const api::ComposeMount& mount : options.compose_mounts) {
      if (!mount.is_volume && mount.service == path.mount.service &&
          mount.target == model::WithoutTrailingSlash(path.mount.target))
        volumes.try_emplace(path.volume, mount.source);
    }
  }
  return volumes;
}

// The other hosts of a global service need the files. A host that uses its own ignores them.
bool NeedsNoFiles(const std::map<std::string, std::string>& in_place, const DataPath& path,
                  const model::ApplicationSpec& application) {
  return in_place.contains(path.volume) && !IsGlobal(*application.services.at(path.mount.service));
}

// A checkout that lacks the path replaces no container.
void KeepDeliveredContent(const model::ClusterView& view, const DataOptions& options,
                          const AppId& app, const std::string& service, MountSpec* spec) {
  const model::Release* const current = DesiredRelease(view, app);
  if (current == nullptr || absl::c_linear_search(options.new_volumes, spec->source)) return;
  const MountSpec* const stored = FindMount(current->application, service, spec->target);
  if (stored == nullptr || stored->source != spec->source ||
      stored->content.value_or(model::DataContent()).subpath != spec->content->subpath)
    return;
  if (IsNestedMount(*stored) || IsNestedMount(*spec)) {
    if (stored->content) spec->content->manifest = stored->content->manifest;
    return;
  }
  MountSpec kept = *stored;
  kept.target = spec->target;
  kept.read_only = spec->read_only;
  kept.relabel = spec->relabel;
  if (!kept.content) kept.content = spec->content;
  *spec = std::move(kept);
}

Future<std::shared_ptr<const content::Manifest>> ScanPath(const Context& context,
                                                          std::string path) {
  const auto report = [&context](int64_t done, int64_t) {
    context.Report(TransferProgress{.done = static_cast<uint64_t>(done)});
  };
  KEELSON_AWAIT_RESULT(files, context.data->Scan(std::move(path), report));
  context.Report(TransferEnded());
  if (!files.ok()) co_return Refused(files.status());
  co_return std::make_shared<const content::Manifest>(*std::move(files));
}

std::vector<DataPath> ApplyChoice(const model::ClusterView& view, const VolumeChoice& choice,
                                  compose::Package* package) {
  SeparateAnonymousVolumes(view, &package->application);
  std::vector<DataPath> paths;
  for (const Mount& mount : package->mounts) {
    const std::optional<Mount::Place> place = choice.PlaceOf(mount);
    if (!place) continue;
    const MountSpec* const spec = FindMount(package->application, mount.service, mount.target);
    KEELSON_CHECK(spec != nullptr, "a package lists the mounts of its application");
    ReplaceMount(mount.service, AsData(*spec, *place), &package->application);
    paths.push_back({mount, place->volume});
  }
  return paths;
}

// Sets the manifest of each path's mount.
void SetContents(const Context& context, const model::ClusterView& view, const DataOptions& options,
                 std::vector<DataPath>& paths, model::ApplicationSpec* application) {
  std::map<std::string, std::string> in_place = VolumesInPlace(view, options, paths);
  for (DataPath& path : paths) {
    MountSpec spec = *FindMount(*application, path.mount.service, path.mount.target);
    if (NeedsNoFiles(in_place, path, *application)) {
      path.files = nullptr;
      if (!path.outer_target) spec.tree = compose::kUnreadTree;
      spec.content->replaces.reset();
    } else if (path.files == nullptr) {
      KeepDeliveredContent(view, options, application->name, path.mount.service, &spec);
    } else {
      spec.content->manifest = content::DigestOf(content::ToText(*path.files));
    }
    ReplaceMount(path.mount.service, std::move(spec), application);
  }
  for (const DataPath& path : paths) {
    if (const auto where = in_place.extract(path.volume))
      context.Report(DataNotice{DataNotice::Kind::kInPlace, path.mount.path, where.mapped()});
  }
}

}  // namespace

void ChooseDataVolumes(const model::ClusterView& view, compose::Package* package) {
  ApplyChoice(view, VolumeChoice(view, *package, false), package);
}

const MountSpec* FindMount(const model::ApplicationSpec& application, const std::string& service,
                           const std::string& target) {
  const auto spec = application.services.find(service);
  if (spec == application.services.end()) return nullptr;
  for (const MountSpec& mount : spec->second->mounts) {
    if (model::WithoutTrailingSlash(mount.target) == model::WithoutTrailingSlash(target))
      return &mount;
  }
  return nullptr;
}

void ReplaceMount(const std::string& service, MountSpec mount,
                  model::ApplicationSpec* application) {
  model::ServiceSpec spec = *application->services.at(service);
  const auto found = absl::c_find_if(
      spec.mounts, [&mount](const MountSpec& other) { return other.target == mount.target; });
  KEELSON_CHECK(found != spec.mounts.end(), "only an existing mount is replaced");
  *found = std::move(mount);
  application->services.at(service) = std::move(spec);
}

std::optional<model::Volume> ValidRecordOf(const model::ClusterView& view,
                                           const std::string& name) {
  const auto record = view.resources().volumes().find(name);
  if (record == view.resources().volumes().end() || record->second.removed) return std::nullopt;
  return record->second;
}

bool AllAgentsAreCurrent(const model::ClusterView& view) {
  return absl::c_all_of(view.hosts(), [](const auto& entry) {
    const model::HostView& host = entry.second;
    return !host.live || !host.info || !host.info->engine || host.info->other_volumes;
  });
}

Future<std::vector<DataPath>> ResolveProjectData(const Context& context,
                                                 const model::ClusterView& view,
                                                 DataOptions options, compose::Package* package) {
  model::ApplicationSpec& application = package->application;
  const VolumeChoice choice(view, *package, options.keeps_other_services);
  if (absl::Status safe = CheckNewMounts(context, view, choice, options, *package); !safe.ok())
    co_return safe;
  if (absl::Status same = CheckVolumeOptions(context, view, application); !same.ok())
    co_return same;
  ReportVolumesOfFormerName(context, view, *package);
  ReportUnusedData(context, view, choice, *package);
  std::vector<DataPath> paths = ApplyChoice(view, choice, package);
  std::erase_if(paths, [&options](const DataPath& path) {
    return !options.only_services.empty() && !options.only_services.contains(path.mount.service);
  });
  KEELSON_CHECK(paths.empty() || context.data != nullptr, "data is read through a seam");
  const std::map<std::string, std::string> in_place = VolumesInPlace(view, options, paths);
  std::map<std::string, std::shared_ptr<const content::Manifest>> scanned;
  std::vector<DataPath> nested;
  for (DataPath& path : paths) {
    const Mount& mount = path.mount;
    if (mount.exists && !NeedsNoFiles(in_place, path, application)) {
      if (!scanned.contains(mount.local)) {
        KEELSON_AWAIT_VALUE(files, ScanPath(context, mount.local));
        scanned[mount.local] = files;
      }
      path.files = scanned[mount.local];
      MountSpec spec = *FindMount(application, mount.service, mount.target);
      if (!spec.content->replaces) spec.tree = ReleasedTreeOf(*path.files);
      ReplaceMount(mount.service, std::move(spec), &application);
    }
    absl::c_move(NestInnerVolumes(choice, &path, &application), std::back_inserter(nested));
  }
  absl::c_move(nested, std::back_inserter(paths));
  SetContents(context, view, options, paths, &application);
  co_return paths;
}

}  // namespace keelson::control
