#include "cluster/control/project_data.h"

#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "base/await.h"
#include "base/check.h"
#include "cluster/control/anonymous_volumes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/released_files.h"
#include "cluster/model/inventory.h"

namespace keelson::control {
namespace {

using compose::Mount;
using model::MountSpec;
using model::MountType;

// Chooses the volume of each mount. The innermost volume that exists already comes first, so that
// no change of the compose file leaves data behind. A new volume begins at the outermost mount.
class VolumeChoice {
 public:
  VolumeChoice(const model::ClusterView& view, const DataOptions& options,
               const compose::Package& package)
      : mounts_(package.mounts) {
    for (const model::VolumeCopy& copy : model::VolumesIn(view)) {
      if (!copy.record || !copy.record->removed) existing_.insert(copy.name);
    }
    const model::Release* const current = DesiredRelease(view, package.application.name);
    if (current == nullptr) return;
    for (const auto& [name, spec] : current->application.services) {
      const bool stays =
          options.keeps_other_services && !package.application.services.contains(name);
      for (const MountSpec& mount : spec->mounts) {
        if (mount.type != MountType::kData) continue;
        existing_.insert(mount.source);
        if (stays && !mount.read_only)
          other_writers_.push_back({mount.source, mount.content ? mount.content->subpath : ""});
      }
    }
  }

  // Returns nothing for a mount that is shipped as a read-only copy.
  std::optional<Mount::Place> PlaceOf(const Mount& mount) const {
    if (!IsData(mount)) return std::nullopt;
    if (auto existing = ExistingPlaceOf(mount)) return existing;
    Mount::Place place = mount.places.front();
    for (const Mount::Place& outer : mount.places) {
      const auto is_outer = [&](const Mount& other) {
        return other.places.front().volume == outer.volume && IsData(other);
      };
      if (absl::c_any_of(mounts_, is_outer)) place = outer;
    }
    return place;
  }

  std::optional<Mount::Place> ExistingPlaceOf(const Mount& mount) const {
    for (const Mount::Place& place : mount.places) {
      if (existing_.contains(place.volume)) return place;
    }
    return std::nullopt;
  }

  // Whether `inner` is the same path as `outer`, or lies below it.
  static bool Contains(const Mount& outer, const Mount& inner) {
    return HasPlace(inner, outer.places.front().volume);
  }

 private:
  static bool HasPlace(const Mount& mount, const std::string& volume) {
    return absl::c_any_of(mount.places,
                          [&volume](const Mount::Place& place) { return place.volume == volume; });
  }

  bool IsData(const Mount& mount) const {
    const auto writes_to_it = [&](const Mount& writer) {
      if (!writer.is_writable) return false;
      const std::optional<Mount::Place> own = ExistingPlaceOf(writer);
      return Contains(writer, mount) ||
             (Contains(mount, writer) && (!own || HasPlace(mount, own->volume)));
    };
    const auto is_written = [&](const Mount::Place& place) {
      return absl::c_any_of(other_writers_, [&place](const Mount::Place& writer) {
        return writer.volume == place.volume && (content::Contains(writer.subpath, place.subpath) ||
                                                 content::Contains(place.subpath, writer.subpath));
      });
    };
    return mount.type == "data" || absl::c_any_of(mounts_, writes_to_it) ||
           absl::c_any_of(mount.places, is_written);
  }

  const std::vector<Mount>& mounts_;
  std::set<std::string> existing_;
  std::vector<Mount::Place> other_writers_;
};

void ReportOddities(const Context& context, const VolumeChoice& choice,
                    const std::vector<Mount>& mounts) {
  std::set<std::string> reported;
  for (const Mount& mount : mounts) {
    const auto place = choice.PlaceOf(mount);
    const auto existing = choice.ExistingPlaceOf(mount);
    if (!reported.insert(mount.path).second || !existing) continue;
    if (!place && existing->volume == mount.places.front().volume)
      context.Report(DataNotice{DataNotice::Kind::kNoLongerData, mount.path, existing->volume});
    const auto hides_it = [&](const Mount& outer) {
      const auto other = choice.PlaceOf(outer);
      return VolumeChoice::Contains(outer, mount) && (!other || other->volume != place->volume);
    };
    if (place && absl::c_any_of(mounts, hides_it))
      context.Report(DataNotice{DataNotice::Kind::kSeparate, mount.path, place->volume});
  }
}

// Under Docker Compose, the mount of a directory above the former one would show the same files.
void ReportUnmounted(const Context& context, const model::Release& current,
                     const compose::Package& package) {
  std::set<std::string> known;
  for (const Mount& mount : package.mounts) {
    for (const Mount::Place& place : mount.places) known.insert(place.volume);
  }
  for (const auto& [name, spec] : current.application.services) {
    if (!package.application.services.contains(name)) continue;
    for (const MountSpec& mount : spec->mounts) {
      if (mount.type != MountType::kData || !known.insert(mount.source).second) continue;
      context.Report(DataNotice{DataNotice::Kind::kUnmounted, absl::StrCat(name, ":", mount.target),
                                mount.source});
    }
  }
}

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

// A checkout that lacks the path replaces no container.
void KeepDeliveredContent(const model::ClusterView& view, const DataOptions& options,
                          const AppId& app, const std::string& service, MountSpec* spec) {
  const model::Release* const current = DesiredRelease(view, app);
  if (current == nullptr || absl::c_linear_search(options.new_volumes, spec->source)) return;
  const MountSpec* const stored = FindMount(current->application, service, spec->target);
  if (stored == nullptr || stored->source != spec->source ||
      stored->content.value_or(model::DataContent()).subpath != spec->content->subpath)
    return;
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

}  // namespace

std::vector<DataPath> ChooseDataVolumes(const Context& context, const model::ClusterView& view,
                                        const DataOptions& options, compose::Package* package) {
  const VolumeChoice choice(view, options, *package);
  ReportOddities(context, choice, package->mounts);
  if (const model::Release* const current = DesiredRelease(view, package->application.name))
    ReportUnmounted(context, *current, *package);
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
  std::vector<DataPath> paths = ChooseDataVolumes(context, view, options, package);
  KEELSON_CHECK(paths.empty() || context.data != nullptr, "data is read through a seam");
  std::map<std::string, std::string> in_place = VolumesInPlace(view, options, paths);
  std::map<std::string, std::shared_ptr<const content::Manifest>> scanned;
  for (DataPath& path : paths) {
    const Mount& mount = path.mount;
    MountSpec spec = *FindMount(package->application, mount.service, mount.target);
    if (in_place.contains(path.volume)) {
      spec.tree = compose::kUnreadTree;
      spec.content->replaces.reset();
    } else if (!mount.exists) {
      KeepDeliveredContent(view, options, package->application.name, mount.service, &spec);
    } else {
      if (!scanned.contains(mount.local)) {
        KEELSON_AWAIT_VALUE(files, ScanPath(context, mount.local));
        scanned[mount.local] = files;
      }
      path.files = scanned[mount.local];
      spec.content->manifest = content::DigestOf(content::ToText(*path.files));
      if (!spec.content->replaces) spec.tree = ReleasedTreeOf(*path.files);
    }
    ReplaceMount(mount.service, std::move(spec), &package->application);
  }
  for (const DataPath& path : paths) {
    if (const auto where = in_place.extract(path.volume))
      context.Report(DataNotice{DataNotice::Kind::kInPlace, path.mount.path, where.mapped()});
  }
  co_return paths;
}

}  // namespace keelson::control
