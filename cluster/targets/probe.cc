#include "cluster/targets/probe.h"

#include <sys/stat.h>

#include <filesystem>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/atomic_file.h"
#include "base/os.h"
#include "base/try.h"
#include "cluster/drivers/restic/repository.h"
#include "cluster/targets/definition.h"

namespace keelson::targets {
namespace {

using model::TargetStorage;

bool IsDirectory(const model::BackupTarget& target) { return target.location.starts_with('/'); }

std::string MarkerPath(const model::BackupTarget& target) {
  return absl::StrCat(target.location, "/.keelson-", target.marker);
}

TargetStorage StorageOf(const std::string& directory, const std::string& data_directory) {
  const std::optional<os::FileSystem> system = os::FileSystemOf(directory);
  struct stat own {};
  if (!system || stat(directory.c_str(), &own) != 0 || system == os::FileSystem::kMemory) {
    return TargetStorage::kAgentDisk;
  }
  for (const char* path : {"/", data_directory.c_str()}) {
    struct stat other {};
    if (stat(path, &other) == 0 && other.st_dev == own.st_dev) return TargetStorage::kAgentDisk;
  }
  return system == os::FileSystem::kLocalDisk ? TargetStorage::kOtherDisk : TargetStorage::kRemote;
}

absl::Status PrepareTarget(const model::TargetTest& test, const restic::Repository& tests) {
  const model::BackupTarget& target = test.target;
  std::error_code error;
  if (IsDirectory(target) && !std::filesystem::is_directory(target.location, error)) {
    return absl::FailedPreconditionError(
        target.location + " is not a directory; mount the same storage there on all hosts");
  }
  absl::Status status = test.moved ? tests.Open() : tests.Init();
  if (absl::IsUnauthenticated(status)) {
    return absl::UnauthenticatedError(
        target.location +
        ": wrong password: it was set up with another recovery file; pass that file, or choose "
        "another location");
  }
  if (!status.ok() || !IsDirectory(target)) return status;
  return WriteFileAtomically(MarkerPath(target), "Keelson writes backups only beside this file.\n");
}

absl::StatusOr<restic::Saved> SaveSample(const restic::Repository& tests) {
  return tests.BackupStream("test", [](const restic::Sink& sink) { return sink("test\n"); }, {});
}

absl::Status TryDeleting(const restic::Repository& tests, model::TargetTestResult* result) {
  const absl::Status removed = tests.DespiteOwnLocks([&tests] {
    const auto saved = SaveSample(tests);
    return saved.ok() ? tests.Remove({saved->id}) : saved.status();
  });
  result->append_only = absl::IsFailedPrecondition(removed);
  // A lock that stays must not keep a cluster from being recovered.
  return result->append_only || absl::IsAborted(removed) ? absl::OkStatus() : removed;
}

absl::Status TryTarget(const client::Kv& kv, const model::TargetTest& test,
                       model::TargetTestResult* result) {
  const auto definition = Unseal(kv, test.target, Reader::kHost);
  KEELSON_TRY_VALUE(access, definition.ok() ? definition->OfTests() : definition.status());
  const restic::Repository tests(access, {.timeout = absl::Seconds(60)});
  if (test.creator) {
    KEELSON_TRY(PrepareTarget(test, tests));
    return IsDirectory(test.target) ? absl::OkStatus() : TryDeleting(tests, result);
  }
  KEELSON_TRY(CheckMarker(test.target));
  KEELSON_TRY(tests.Open());
  return SaveSample(tests).status();
}

}  // namespace

absl::Status CheckMarker(const model::BackupTarget& target) {
  std::error_code error;
  if (!IsDirectory(target) || std::filesystem::exists(MarkerPath(target), error)) return {};
  return absl::FailedPreconditionError(
      target.location +
      " is not the directory that the hosts share, so a backup in it would be lost with this "
      "host; mount the same storage there on all hosts, or use SFTP or S3");
}

model::TargetTestResult RunTest(const client::Kv& kv, const model::TargetTest& test,
                                const std::string& data_directory) {
  model::TargetTestResult result{.done = true};
  if (const absl::Status status = TryTarget(kv, test, &result); !status.ok()) {
    result.error = std::string(status.message());
  } else if (IsDirectory(test.target)) {
    result.storage = StorageOf(test.target.location, data_directory);
  }
  return result;
}

absl::Status Evaluate(const TestResults& results) {
  std::map<std::string, std::vector<std::string>> hosts_by_error;
  std::vector<std::string> local;
  for (const auto& [host, result] : results) {
    if (result.error) hosts_by_error[*result.error].push_back(host);
    if (result.storage != TargetStorage::kRemote) local.push_back(host);
  }
  std::string errors;
  for (const auto& [error, hosts] : hosts_by_error) {
    absl::StrAppend(&errors, errors.empty() ? "" : "\n", absl::StrJoin(hosts, ", "), ": ", error);
  }
  if (!errors.empty()) return absl::FailedPreconditionError(errors);
  // If several hosts see one local disk, they are containers and the disk is outside of them. A
  // single host may use a second disk.
  if (local.size() != 1 ||
      (results.size() == 1 && results.begin()->second.storage == TargetStorage::kOtherDisk)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "the directory is on a disk of ", local[0],
      ", so the backups would be lost with that host; use storage outside the cluster"));
}

}  // namespace keelson::targets
