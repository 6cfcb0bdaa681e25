// The scheduler leader's part of `kvctl volume restore --path`.
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/backup/procedures.h"
#include "cluster/backup/restore_plan.h"
#include "cluster/model/inventory.h"

namespace keelson::backup {
namespace {

absl::StatusOr<std::string> PathInVolume(const std::string& given) {
  const absl::Status invalid = absl::InvalidArgumentError(
      "--path takes the path of a file from the root of the volume, without `..`");
  std::string path;
  for (const absl::string_view name : absl::StrSplit(given, '/', absl::SkipEmpty())) {
    if (name == ".." || name.find('\0') != absl::string_view::npos) return invalid;
    if (name != ".") absl::StrAppend(&path, path.empty() ? "" : "/", name);
  }
  if (path.empty()) return invalid;
  return path;
}

// Returns the record of the volume, if its valid copy can take a file now.
absl::StatusOr<model::Volume> SettledVolume(const Run& run, const std::string& name) {
  const auto record = NewestVolume(run.view(), name);
  if (!record || record->removed || IsMissing(run.view(), name, *record))
    return absl::FailedPreconditionError(name + " has no data now; restore it without --path");
  if (record->owner.app() != run.app())
    return absl::FailedPreconditionError(name + " belongs to " + record->owner.app().str());
  if (FindMoveOf(run.view(), name))
    return absl::AbortedError(name + " is being moved or replaced; try again afterwards");
  const auto host = run.view().hosts().find(record->host);
  if (host != run.view().hosts().end() && host->second.info &&
      !host->second.info->features.contains(model::kFileRestoreFeature))
    return absl::FailedPreconditionError("the agent of " + record->host + " is too old for --path");
  return *record;
}

absl::StatusOr<model::VolumeBackup> BackupWithFiles(Run& run, const Catalog& all,
                                                    const std::string& name) {
  const RestoredVolumes volumes =
      MatchBackups({run.view(), run.app(), run.application(), run.coverage()},
                   RestorableIn(all, &run.request()), run.request().backup);
  if (!volumes.contains(name))
    return absl::NotFoundError(name +
                               " has no such backup; `kvctl volume backups` lists the backups");
  if (volumes.at(name).backup.method != model::BackupMethod::kDump) return volumes.at(name).backup;
  return absl::FailedPreconditionError("the backup of " + name +
                                       " is a dump, which has no single files");
}

}  // namespace

Future<Done> RestoreFile(Run& run) {
  model::BackupRequest& request = run.request();
  if (request.volumes.size() != 1 || request.host)
    co_return absl::InvalidArgumentError("a file is restored into one volume, on its own host");
  const std::string name = *request.volumes.begin();
  const auto path = PathInVolume(request.path.value_or(""));
  if (!path.ok()) co_return path.status();

  KEELSON_AWAIT_VALUE(listing, run.leader().work.List(run.target(), run.app()));
  if (!listing.skipped.ok())
    request.notes.push_back(absl::StrCat("a backup was left out: ", listing.skipped.message()));
  auto backup = BackupWithFiles(run, listing.all, name);
  const auto before = backup.ok() ? SettledVolume(run, name) : backup.status();
  if (!before.ok()) co_return before.status();

  // The host finds the live volume by these two.
  backup->volume = name;
  backup->record = *before;
  model::BackupOrder order{.kind = model::BackupOrder::Kind::kRestoreFile, .path = *path};
  order.volumes.push_back({*backup});
  KEELSON_AWAIT(run.Report(absl::StrCat("restoring ", *path, " on ", before->host)));
  KEELSON_AWAIT_RESULT(report, run.Order(before->host, std::move(order)));
  if (absl::IsFailedPrecondition(report.status())) co_return report.status();
  if (!report.ok()) co_return absl::UnknownError(report.status().message());

  if (const auto after = SettledVolume(run, name);
      !after.ok() || after->generation != before->generation)
    co_return absl::UnknownError(name + " was moved or replaced meanwhile; try again");
  request.results.push_back({name, before->host, *backup});
  for (const auto& entry : report->paths)
    request.notes.push_back(absl::StrCat("the former file stays as ", *path, entry.second));
  co_return Done();
}

}  // namespace keelson::backup
