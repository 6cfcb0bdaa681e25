#include "cluster/control/data/data_checks.h"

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

std::string HowToStartEmpty(const compose::Package& package, const compose::Mount& mount,
                            const std::set<std::string>& fresh) {
  if (fresh.empty()) return absl::StrCat("To start without it, put a file into ", mount.path);
  return absl::StrCat("To start without it, run `kvctl up -p ", package.application.name.str(),
                      " --new-volume ", absl::StrJoin(fresh, " --new-volume "), "` once");
}

// Returns the application among `others` that this project was under its former name.
std::optional<std::string> FormerNameOf(const model::ClusterView& view,
                                        const compose::Package& package,
                                        const std::map<std::string, std::string>& others) {
  if (others.contains(package.name_of_directory)) return package.name_of_directory;
  if (!package.former_name || !others.contains(*package.former_name) ||
      DesiredRelease(view, package.application.name) != nullptr)
    return std::nullopt;
  // A pipeline that gives each run a new name leaves the data of many applications behind.
  const bool is_series = absl::c_any_of(others, [&](const auto& other) {
    return other.first != *package.former_name && view.TasksOf(AppId(other.first)).empty();
  });
  return is_series ? std::nullopt : package.former_name;
}

// Docker Compose shows a directory to every project that is started in it, whatever its name is.
absl::Status CheckRenamedProject(const Context& context, const model::ClusterView& view,
                                 const VolumeChoice& choice, const compose::Package& package,
                                 const std::vector<const compose::Mount*>& mounts) {
  const AppId& app = package.application.name;
  const compose::Mount* refused = nullptr;
  std::string cause;
  std::set<std::string> fresh;
  std::set<std::string> reported;
  for (const compose::Mount* const mount : mounts) {
    auto others = VolumesOfOthers(view, app, *mount);
    // Unrelated projects have a ./data too.
    std::erase_if(others, [&](const auto& other) {
      const std::string& service = view.resources().volumes().at(other.second).owner.service.name;
      return other.first != package.name_of_directory && other.first != package.former_name &&
             !package.application.services.contains(service);
    });
    const std::optional<std::string> former = FormerNameOf(view, package, others);
    if (former && mount->is_empty) {
      if (const auto place = choice.PlaceOf(*mount)) fresh.insert(place->volume);
      if (refused != nullptr) continue;
      refused = mount;
      cause =
          absl::StrCat(mount->path, " would be empty in the application ", app.str(),
                       ", because its data in ", others.at(*former), " belongs to the application ",
                       *former, ". To use that data, pass `-p ", *former, "`. ");
    } else if (!others.empty() && reported.insert(mount->path).second) {
      const std::string& volume = others.at(former.value_or(others.begin()->first));
      context.Report(DataNotice{DataNotice::Kind::kOfOtherApplication, mount->path, volume});
    }
  }
  if (refused == nullptr) return absl::OkStatus();
  return Refused(absl::FailedPreconditionError(cause + HowToStartEmpty(package, *refused, fresh)));
}

// Returns the existing volumes that the package's mounts lead to.
std::set<std::string> MountedVolumes(const VolumeChoice& choice, const compose::Package& package) {
  std::set<std::string> volumes;
  for (const compose::Mount& mount : package.mounts) {
    if (const auto existing = choice.ExistingPlaceOf(mount)) volumes.insert(existing->volume);
    if (!choice.PlaceOf(mount)) continue;
    for (const auto& [path, place] : choice.InnerVolumesOf(mount)) volumes.insert(place.volume);
  }
  return volumes;
}

// Returns the volume that the new `mount` takes the place of, unless it is among `mounted`.
std::optional<std::string> ReplacedVolumeOf(const model::ClusterView& view, const AppId& app,
                                            const compose::Mount& mount,
                                            const std::set<std::string>& mounted) {
  const model::Release* const current = DesiredRelease(view, app);
  const bool is_deployed =
      current != nullptr && current->application.services.contains(mount.service);
  const model::MountSpec* const stored =
      is_deployed ? FindMount(current->application, mount.service, mount.target) : nullptr;
  for (const auto& [name, record] : view.resources().volumes()) {
    if (record.removed || record.kind != model::DataKind::kProjectDirectory ||
        mounted.contains(name))
      continue;
    // After `kvctl down`, only the record tells which service has mounted a volume.
    if (is_deployed ? stored != nullptr && stored->source == name
                    : record.owner.service == model::ServiceId{app, mount.service})
      return name;
  }
  return std::nullopt;
}

// Under Docker Compose, the data moves with a directory that the user renames.
absl::Status CheckRenamedDirectories(const Context& context, const model::ClusterView& view,
                                     const VolumeChoice& choice, const compose::Package& package,
                                     const std::vector<const compose::Mount*>& mounts) {
  const AppId& app = package.application.name;
  const std::set<std::string> mounted = MountedVolumes(choice, package);
  std::optional<std::pair<const compose::Mount*, std::string>> refused;
  std::set<std::string> fresh;
  for (const compose::Mount* const mount : mounts) {
    const auto place = choice.PlaceOf(*mount);
    const auto former = place ? ReplacedVolumeOf(view, app, *mount, mounted) : std::nullopt;
    if (former && mount->is_empty) {
      if (!refused) refused.emplace(mount, *former);
      fresh.insert(place->volume);
    } else if (former && DesiredRelease(view, app) == nullptr) {
      context.Report(DataNotice{DataNotice::Kind::kUnmounted, mount->service, *former});
    }
  }
  if (!refused) return absl::OkStatus();
  const auto& [mount, former] = *refused;
  return Refused(absl::FailedPreconditionError(absl::StrCat(
      mount->path, " would be empty, and the data of ", mount->service, " would stay behind in ",
      former,
      ". To keep that data, mount the directory under its former name. Or stop the service, ",
      "and fetch the data as root with `kvctl volume cp --archive ", former, ":. ", mount->path,
      "`. ", HowToStartEmpty(package, *mount, fresh))));
}

}  // namespace

void ReportUnusedData(const Context& context, const model::ClusterView& view,
                      const VolumeChoice& choice, const compose::Package& package) {
  ReportCopies(context, choice, package.mounts);
  const model::Release* const current = DesiredRelease(view, package.application.name);
  if (current == nullptr) return;
  std::set<std::string> known = MountedVolumes(choice, package);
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
  absl::Status status = CheckRenamedDirectories(context, view, choice, package, undeployed);
  if (!status.ok()) return status;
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
