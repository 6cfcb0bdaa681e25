#include "server/zookeeper/export.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "server/zookeeper/export_plan.h"
#include "server/zookeeper/snapshot_writer.h"
#include "storage/snapshot/install.h"

namespace keelson::server::zookeeper {
namespace {

// Both are inside the target directory, so that they are on its disk. ZooKeeper reads neither.
constexpr char kUnpackedName[] = "unpacked.tmp";
constexpr char kStagedName[] = "version-2.tmp";

absl::Status CheckTargetIsEmpty(storage::FileSystem& fs, const std::string& directory) {
  auto names = fs.List(directory);
  if (absl::IsNotFound(names.status())) return absl::OkStatus();
  if (!names.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat(names.status().message(), "; name an empty or missing directory"));
  }
  std::erase(*names, "lost+found");
  if (names->empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(directory, " is not empty: it has ", names->front(),
                   "; name another directory, or move this one away"));
}

Backup::Progress ProgressOfPhase(const ExportOptions& options, const char* what) {
  return [&options, what](uint64_t done, uint64_t total) { options.progress(what, done, total); };
}

// No log is written, because a server with a dataLogDir refuses a log in its dataDir.
absl::Status WriteVersion2(storage::FileSystem& fs, const storage::ReadView& view,
                           const ExportPlan& plan, const std::string& staged,
                           const Backup::Progress& progress) {
  KEELSON_TRY(fs.CreateDirectories(staged));
  const std::string name = absl::StrCat("snapshot.", absl::Hex(plan.zxid));
  KEELSON_TRY_VALUE(file, fs.Open(storage::JoinPath(staged, name), storage::OpenMode::kCreate));
  KEELSON_TRY(WriteSnapshot(view, plan, *file, progress));
  for (const char* epoch_file : {"acceptedEpoch", "currentEpoch"}) {
    KEELSON_TRY(storage::WriteFileDurably(fs, storage::JoinPath(staged, epoch_file),
                                          absl::StrCat(plan.zxid >> 32)));
  }
  return fs.SyncDirectory(staged);
}

absl::StatusOr<ExportPlan> StageExport(storage::FileSystem& fs, const Backup& backup,
                                       const std::string& directory, const ExportOptions& options) {
  const std::string root = storage::JoinPath(directory, kUnpackedName);
  KEELSON_TRY(backup.Unpack(root, {}, ProgressOfPhase(options, "unpacking")));
  KEELSON_TRY_VALUE(opened, storage::OpenCurrent(&fs, root, {}));
  KEELSON_TRY_VALUE(plan, PlanExport(*opened.store, options));
  KEELSON_TRY(WriteVersion2(fs, *opened.store->View(), plan,
                            storage::JoinPath(directory, kStagedName),
                            ProgressOfPhase(options, "writing")));
  return plan;
}

absl::Status PublishExport(storage::FileSystem& fs, const std::string& directory) {
  KEELSON_TRY(fs.RemoveAll(storage::JoinPath(directory, kUnpackedName)));
  KEELSON_TRY(fs.Rename(storage::JoinPath(directory, kStagedName),
                        storage::JoinPath(directory, "version-2")));
  return fs.SyncDirectory(directory);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> WriteDataDirectory(storage::FileSystem& fs,
                                                            const Backup& backup,
                                                            const std::string& directory,
                                                            const ExportOptions& options) {
  KEELSON_TRY(CheckTargetIsEmpty(fs, directory));
  KEELSON_TRY(backup.Verify(ProgressOfPhase(options, "checking")));
  KEELSON_TRY_VALUE(existed, fs.Exists(directory));
  KEELSON_TRY(storage::CreateDirectoriesDurably(fs, directory));

  const absl::StatusOr<ExportPlan> plan = StageExport(fs, backup, directory, options);
  const absl::Status status = plan.ok() ? PublishExport(fs, directory) : plan.status();
  if (status.ok()) return DescribeExport(*plan, directory);

  // The first error is the one to report. The next run names anything that remains.
  for (const char* name : {kUnpackedName, kStagedName})
    fs.RemoveAll(storage::JoinPath(directory, name)).IgnoreError();
  if (!existed && CheckTargetIsEmpty(fs, directory).ok()) fs.RemoveAll(directory).IgnoreError();
  return status;
}

}  // namespace keelson::server::zookeeper
