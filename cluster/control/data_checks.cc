#include "cluster/control/data_checks.h"

#include <set>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "cluster/compose/data_places.h"
#include "cluster/control/cluster_reader.h"

namespace keelson::control {
namespace {

void ReportCopies(const Context& context, const VolumeChoice& choice,
                  const std::vector<compose::Mount>& mounts) {
  std::set<std::string> reported;
  for (const compose::Mount& mount : mounts) {
    const auto place = choice.PlaceOf(mount);
    const auto existing = choice.ExistingPlaceOf(mount);
    if (!reported.insert(mount.path).second || !existing) continue;
    if (!place && existing->volume == mount.places.front().volume)
      context.Report(DataNotice{DataNotice::Kind::kNoLongerData, mount.path, existing->volume});
    const auto has_second_copy = [&](const compose::Mount& other) {
      const auto own = choice.PlaceOf(other);
      return other.real_path == mount.real_path && own && own->volume != existing->volume;
    };
    if (existing->volume == mount.link_volume && absl::c_any_of(mounts, has_second_copy))
      context.Report(DataNotice{DataNotice::Kind::kSeparate, mount.path, existing->volume});
  }
}

// Returns the volumes in which other applications have files of the same path, by application.
std::map<std::string, std::string> VolumesOfOthers(const model::ClusterView& view, const AppId& app,
                                                   const compose::Mount& mount) {
  std::map<std::string, std::string> volumes;
  for (const auto& [name, record] : view.resources().volumes()) {
    const std::string& owner = record.owner.app().str();
    if (record.removed || record.kind != model::DataKind::kProjectDirectory || owner == app.str())
      continue;
    const auto is_counterpart = [&, &volume = name](const VolumeChoice::Place& place) {
      return volume == owner + place.volume.substr(app.str().size());
    };
    const auto root = compose::MayLieBelow(owner, name, mount.real_path)
                          ? compose::RootOfVolume(owner, name)
                          : std::nullopt;
    if (is_counterpart(mount.places.front()) ||
        (mount.is_writable && absl::c_any_of(mount.places, is_counterpart)) ||
        (root && compose::PathBelow(mount.real_path, root->path))) {
      volumes.emplace(owner, name);
    }
  }
  return volumes;
}

absl::Status RenamedProjectError(const compose::Package& package, const compose::Mount& mount,
                                 const std::string& volume, const std::set<std::string>& fresh) {
  const std::string& app = package.application.name.str();
  const std::string way_out = fresh.empty()
                                  ? absl::StrCat("put a file into ", mount.path)
                                  : absl::StrCat("run `kvctl up -p ", app, " --new-volume ",
                                                 absl::StrJoin(fresh, " --new-volume "), "` once");
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      mount.path, " would be empty in the application ", app, ", because its data in ", volume,
      " belongs to the application ", package.name_of_directory, ". To use that data, pass `-p ",
      package.name_of_directory, "`. To start without it, ", way_out)));
}

// Docker Compose shows a directory to every project that is started in it, whatever its name is.
absl::Status CheckRenamedProject(const Context& context, const model::ClusterView& view,
                                 const VolumeChoice& choice, const compose::Package& package,
                                 const std::vector<const compose::Mount*>& mounts) {
  std::optional<std::pair<const compose::Mount*, std::string>> refused;
  std::set<std::string> fresh;
  std::set<std::string> reported;
  for (const compose::Mount* const mount : mounts) {
    const auto others = VolumesOfOthers(view, package.application.name, *mount);
    const auto usual = others.find(package.name_of_directory);
    if (usual != others.end() && mount->is_empty) {
      if (!refused) refused.emplace(mount, usual->second);
      if (const auto place = choice.PlaceOf(*mount)) fresh.insert(place->volume);
    } else if (!others.empty() && reported.insert(mount->path).second) {
      const std::string& volume = (usual != others.end() ? usual : others.begin())->second;
      context.Report(DataNotice{DataNotice::Kind::kOfOtherApplication, mount->path, volume});
    }
  }
  if (!refused) return absl::OkStatus();
  return RenamedProjectError(package, *refused->first, refused->second, fresh);
}

}  // namespace

void ReportUnusedData(const Context& context, const model::ClusterView& view,
                      const VolumeChoice& choice, const compose::Package& package) {
  ReportCopies(context, choice, package.mounts);
  const model::Release* const current = DesiredRelease(view, package.application.name);
  if (current == nullptr) return;
  std::set<std::string> known;
  for (const compose::Mount& mount : package.mounts) {
    if (const auto existing = choice.ExistingPlaceOf(mount)) known.insert(existing->volume);
    if (!choice.PlaceOf(mount)) continue;
    for (const auto& [path, place] : choice.InnerVolumesOf(mount)) known.insert(place.volume);
  }
  for (const auto& [name, spec] : current->application.services) {
    if (!package.application.services.contains(name)) continue;
    for (const model::MountSpec& mount : spec->mounts) {
      if (mount.type != model::MountType::kData || !known.insert(mount.source).second) continue;
      context.Report(DataNotice{DataNotice::Kind::kUnmounted, absl::StrCat(name, ":", mount.target),
                                mount.source});
    }
  }
}

absl::Status CheckNewMounts(const Context& context, const model::ClusterView& view,
                            const VolumeChoice& choice, const DataOptions& options,
                            const compose::Package& package) {
  const model::Release* const current = DesiredRelease(view, package.application.name);
  std::vector<const compose::Mount*> undeployed;
  for (const compose::Mount& mount : package.mounts) {
    const auto place = choice.PlaceOf(mount);
    if (choice.ExistingPlaceOf(mount) || !options.compose_mounts.empty() ||
        (place && absl::c_linear_search(options.new_volumes, place->volume)))
      continue;
    const model::MountSpec* const stored =
        current != nullptr ? FindMount(current->application, mount.service, mount.target) : nullptr;
    if (stored != nullptr && stored->type != model::MountType::kData) continue;
    if (const auto unknown = choice.UnknownVolumeBelow(mount); unknown && place) {
      return Refused(absl::FailedPreconditionError(absl::StrCat(
          mount.path, " would not show the data in ", *unknown,
          ", whose directory is not known. Mount that directory as well, or remove the volume with "
          "`kvctl volume rm`")));
    }
    if (choice.InnerVolumesOf(mount).empty()) undeployed.push_back(&mount);
  }
  if (package.name_of_directory == package.application.name.str()) return absl::OkStatus();
  return CheckRenamedProject(context, view, choice, package, undeployed);
}

absl::Status CheckHostOfNestedVolume(const model::ClusterView& view, const DataPath& path,
                                     const model::ServiceSpec& spec,
                                     const std::vector<std::string>& new_volumes) {
  const auto record_of = [&](const std::string& volume) {
    return absl::c_linear_search(new_volumes, volume) ? std::nullopt : ValidRecordOf(view, volume);
  };
  const std::optional<model::Volume> own = record_of(path.volume);
  if (!own || IsGlobal(spec)) return absl::OkStatus();
  for (const model::MountSpec& mount : spec.mounts) {
    const auto other = mount.content ? record_of(mount.source) : std::nullopt;
    if (!other || other->host == own->host) continue;
    return Refused(absl::FailedPreconditionError(absl::StrCat(
        path.mount.service, " mounts a directory above ", path.mount.path, ", but ", path.volume,
        " is on ", own->host, " and ", mount.source, " is on ", other->host,
        ". Mount the directories in separate services, or bring the volumes to one host with "
        "`kvctl volume create --host`, `volume cp` and `volume use`")));
  }
  return absl::OkStatus();
}

void ReportOutputOfJob(const Context& context, const model::ClusterView& view,
                       const model::ApplicationSpec& application,
                       const std::vector<DataPath>& paths) {
  const model::Release* const current = DesiredRelease(view, application.name);
  for (const DataPath& path : paths) {
    const model::MountSpec* const own =
        FindMount(application, path.mount.service, path.mount.target);
    if (own == nullptr || own->read_only || !own->content || path.outer_target) continue;
    const auto mounts_it = [own](const auto& service) {
      return absl::c_any_of(service.second->mounts, [own](const model::MountSpec& mount) {
        return mount.source == own->source &&
               mount.content.value_or(model::DataContent()).subpath == own->content->subpath;
      });
    };
    if (current != nullptr && absl::c_any_of(current->application.services, mounts_it)) continue;
    const std::string& subpath = own->content->subpath;
    const std::string source = own->content->is_file ? subpath : content::Join(subpath, ".");
    context.Report(DataNotice{DataNotice::Kind::kStaysOnHost, path.mount.path,
                              absl::StrCat(path.volume, ":", source)});
  }
}

}  // namespace keelson::control
