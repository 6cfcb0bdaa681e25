#include "cluster/backup/loaded_volume.h"

#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/drivers/rsync/listing.h"

namespace keelson::backup {
namespace {

// An empty directory occupies one block. Newer backups record 0 bytes for it.
constexpr int64_t kEmptyVolumeBytes = 4096;

}  // namespace

LoadedVolume::LoadedVolume(const model::VolumeBackup& backup, const std::string& dump,
                           std::string directory)
    : name_(backup.volume),
      directory_(std::move(directory)),
      had_files_(backup.bytes > kEmptyVolumeBytes) {
  std::error_code error;
  dump_size_ = static_cast<int64_t>(std::filesystem::file_size(dump, error));
  const auto listing = rsync::List(directory_, rsync::Writers::kRunning);
  if (error || !listing.ok()) return;
  for (const auto& [path, file] : listing->files) {
    if (file.size == dump_size_) copies_.push_back(path);
  }
}

absl::Status LoadedVolume::Check() const {
  KEELSON_TRY_VALUE(listing, rsync::List(directory_, rsync::Writers::kStopped));
  if (had_files_ && listing.inodes <= 1) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the load of ", name_, " has left the volume empty; `load` must read the dump from its ",
        "standard input, and the data must end up in the volume"));
  }
  // Redis saves its empty memory over a dump.rdb. If it has read that file, the size stays similar.
  for (const std::string& path : copies_) {
    const auto file = listing.files.find(path);
    if (file == listing.files.end() || file->second.size >= dump_size_ / 2) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the service overwrote ", path, " in ", name_, " when it stopped after the load; ",
        "let `load` pass the dump to the running service, or keep the service from saving"));
  }
  return absl::OkStatus();
}

}  // namespace keelson::backup
