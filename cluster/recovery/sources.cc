#include "cluster/recovery/sources.h"

#include <cstdlib>
#include <filesystem>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "cluster/backup/catalog.h"
#include "cluster/recovery/cluster_backup.h"

namespace keelson::recovery {
namespace {

// A target that was never used for it has no such repository.
absl::StatusOr<std::vector<restic::Snapshot>> SnapshotsIn(
    const absl::StatusOr<restic::Access>& access, const Warn& warn) {
  absl::Status skipped;
  auto snapshots =
      access.ok() ? restic::Repository(*access).Snapshots({}, {}, &skipped) : access.status();
  if (!skipped.ok())
    warn(absl::StrCat("warning: the newest backup may be missing: ", skipped.message()));
  if (absl::IsNotFound(snapshots.status())) return std::vector<restic::Snapshot>();
  return snapshots;
}

absl::Status UnreadableTarget(const std::string& target, const absl::Status& cause) {
  return absl::FailedPreconditionError(
      absl::StrCat("this machine cannot read the target ", target, ": ", cause.message()));
}

}  // namespace

absl::StatusOr<std::vector<Source>> ListSources(const Definitions& targets, const Warn& warn) {
  std::vector<Source> sources;
  for (const auto& [name, target] : targets) {
    // Every target has this repository, so a directory that is not mounted does not pass as unused.
    const auto tests = target.OfTests();
    const absl::Status opened = tests.ok() ? restic::Repository(*tests).Open() : tests.status();
    const auto access = target.OfCluster();
    const auto snapshots = opened.ok() ? SnapshotsIn(access, warn) : opened;
    if (!snapshots.ok()) {
      return absl::FailedPreconditionError(
          absl::StrCat(UnreadableTarget(name, snapshots.status()).message(),
                       targets.size() > 1 ? "; --target selects the targets to use" : ""));
    }
    for (const restic::Snapshot& snapshot : *snapshots)
      sources.push_back({name, *access, snapshot});
  }
  absl::c_stable_sort(
      sources, [](const auto& a, const auto& b) { return a.snapshot.time < b.snapshot.time; });
  return sources;
}

const Source* FindStore(const std::vector<Source>& sources, std::optional<model::Millis> at) {
  const Source* found = nullptr;
  for (const Source& source : sources) {
    // Users copy times that are printed in whole seconds.
    const model::Millis time = absl::ToUnixSeconds(source.snapshot.time) * 1000;
    if (IsStoreSnapshot(source.snapshot) && time <= at.value_or(time)) found = &source;
  }
  return found;
}

const Source* FindRelease(const std::vector<Source>& sources, const ReleaseId& release) {
  std::map<ReleaseId, const Source*> found;
  for (const Source& source : sources) {
    const auto id = ReleaseId::Of(source.snapshot);
    if (id && id->app == release.app && id->number == release.number && id->at <= release.at) {
      found[*id] = &source;
    }
  }
  return found.empty() ? nullptr : found.rbegin()->second;
}

absl::Status WithFilesOf(const Source& source,
                         const std::function<absl::Status(const std::string& directory)>& use) {
  std::error_code error;
  std::string directory = std::filesystem::temp_directory_path(error) / "keelson-recovery-XXXXXX";
  if (error || mkdtemp(directory.data()) == nullptr) {
    return absl::FailedPreconditionError("can't create a temporary directory; set TMPDIR");
  }
  const absl::Status fetched =
      restic::Repository(source.access).Restore(source.snapshot.id, directory);
  absl::Status status = fetched.ok() ? use(directory) : UnreadableTarget(source.target, fetched);
  std::filesystem::remove_all(directory, error);
  return status;
}

absl::StatusOr<SavedStore> FetchStore(const Source& source, const std::string& kvd) {
  absl::StatusOr<SavedStore> store;
  const absl::Status status = WithFilesOf(source, [&](const std::string& directory) {
    store = SavedStore::Open(kvd, directory + "/" + kStoreFile);
    return store.status();
  });
  if (!status.ok()) return status;
  return store;
}

absl::StatusOr<VolumeSources> FindVolumes(const Definitions& targets, const model::AppId& app,
                                          std::optional<model::Millis> at, const Warn& warn) {
  VolumeSources newest;
  for (const auto& [name, target] : targets) {
    const auto snapshots = SnapshotsIn(target.OfApplication(app.str()), warn);
    if (!snapshots.ok()) return UnreadableTarget(name, snapshots.status());
    for (const model::VolumeBackup& saved : backup::ReadCatalog(*snapshots)) {
      if (saved.time > at.value_or(saved.time)) continue;
      if (saved.time >= newest[saved.volume].backup.time) newest[saved.volume] = {name, saved};
    }
  }
  return newest;
}

std::string TimeText(model::Millis time) {
  return absl::FormatTime("%Y-%m-%d %T UTC", absl::FromUnixMillis(time), absl::UTCTimeZone());
}

}  // namespace keelson::recovery
