#include "server/node/convert.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "server/etcd/etcd_backup.h"
#include "server/node/backup.h"
#include "storage/snapshot/install.h"

namespace keelson::server {
namespace {

using Progress = std::function<void(const char* what, uint64_t done, uint64_t total)>;

Backup::Progress Telling(const Progress& progress, const char* what) {
  return [&progress, what](uint64_t done, uint64_t total) { progress(what, done, total); };
}

// By way of a store in `root`.
absl::StatusOr<int64_t> Convert(storage::FileSystem& fs, const Backup& backup,
                                const std::string& root, const std::string& out,
                                const Progress& progress) {
  if (auto status = backup.Unpack(root, {}, Telling(progress, "unpacking")); !status.ok()) {
    return status;
  }
  const auto opened = storage::OpenCurrent(&fs, root, {});
  if (!opened.ok()) return opened.status();
  const auto file = fs.Open(out, storage::OpenMode::kCreateOrTruncate);
  if (!file.ok()) return file.status();
  return WriteEtcdBackup(*opened->store, **file, Telling(progress, "writing"));
}

}  // namespace

absl::StatusOr<int64_t> ConvertToEtcd(storage::FileSystem& fs, const std::string& path,
                                      const std::string& out, const Progress& progress) {
  const auto exists = fs.Exists(out);
  if (!exists.ok()) return exists.status();
  if (*exists) return absl::AlreadyExistsError(absl::StrCat(out, " exists already"));
  const auto backup = Backup::Open(fs, path);
  if (!backup.ok()) return backup.status();
  if (auto status = (*backup)->Verify(Telling(progress, "checking")); !status.ok()) return status;
  const std::string work = absl::StrCat(out, ".converting");
  if (auto status = fs.RemoveAll(work); !status.ok()) return status;
  const std::string half = storage::JoinPath(work, "half");
  auto versions = Convert(fs, **backup, storage::JoinPath(work, "db"), half, progress);
  if (versions.ok()) {
    absl::Status status = fs.Rename(half, out);
    if (status.ok()) status = fs.SyncDirectory(storage::ParentDirectory(out));
    if (!status.ok()) versions = status;
  }
  const absl::Status cleaned = fs.RemoveAll(work);
  if (versions.ok() && !cleaned.ok()) return cleaned;
  return versions;
}

}  // namespace keelson::server
