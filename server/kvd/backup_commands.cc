#include "server/kvd/backup_commands.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/json.h"
#include "proto/keelson/backup_files.h"
#include "server/backup/replay.h"
#include "server/backup/state_hasher.h"
#include "storage/snapshot/install.h"

namespace keelson::server {
namespace {

absl::StatusOr<std::string> VerifyChainIn(storage::FileSystem& fs, const Chain& chain,
                                          const std::string& root) {
  const auto backup =
      OpenMoment(fs, {.chain = chain, .last_index = chain.last_index}, RecordedHash::kCompare);
  if (!backup.ok()) return backup.status();
  if (auto status = (*backup)->Verify({}); !status.ok()) return status;
  if (auto status = (*backup)->Unpack(root, {}, {}); !status.ok()) return status;
  const auto opened = storage::OpenCurrent(&fs, root, {});
  if (!opened.ok()) return opened.status();
  const auto hash = HashState(opened->store->View());
  if (!hash.ok()) return hash.status();
  JsonObject result;
  result.Int("first_revision", chain.is_etcd_file ? hash->revision() : chain.base_revision)
      .Int("last_revision", hash->revision());
  if (chain.first && chain.last) {
    result.Text("first_time", FormatPointInTime(chain.first->time));
    result.Text("last_time", FormatPointInTime(chain.last->time));
  }
  result.Int("keys", opened->store->key_count()).Uint("hash", hash->keys());
  result.Int("compact_revision", hash->compact_revision());
  if (chain.hash) result.Int("compared_revision", chain.hash->revision());
  return result.Done();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Backup>> OpenBackupAt(storage::FileSystem& fs,
                                                     const std::string& path, const std::string& at,
                                                     BackupUse use) {
  std::optional<NumberOrTime> target;
  if (at != "latest") {
    const auto parsed = ParseNumberOrTime(at, absl::Now(), absl::LocalTimeZone());
    if (!parsed.ok()) {
      return absl::InvalidArgumentError(absl::StrCat("--at: ", parsed.status().message()));
    }
    target = *parsed;
  }
  auto moment = FindMoment(fs, path, target);
  if (!moment.ok()) return absl::FailedPreconditionError(moment.status().message());
  std::string source = moment->chain.path;
  if (!target && moment->chain.last) {
    absl::StrAppend(&source, " with its changes up to ",
                    FormatPointInTime(moment->chain.last->time));
  }
  if (!moment->chain.series) source += ", which has no change file";
  if (use == BackupUse::kRestore) {
    std::fprintf(stderr, "restoring from %s; give all members the same --at\n", source.c_str());
  } else {
    std::fprintf(stderr, "converting %s\n", source.c_str());
  }
  return OpenMoment(fs, *std::move(moment), RecordedHash::kIgnore);
}

absl::Status CheckRestoreWithoutMoment(storage::FileSystem& fs, const std::string& path) {
  if (fs.List(path).ok()) {
    return absl::InvalidArgumentError(absl::StrCat(
        path, " is a directory; name a backup in it, or add --at REVISION, TIME or latest"));
  }
  if (fs.Exists(path + backup_files::kChangesSuffix).value_or(false)) {
    std::fprintf(stderr, "restoring %s without its later changes; --at latest includes them\n",
                 path.c_str());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> VerifyBackup(storage::FileSystem& fs, const std::string& path,
                                         const std::string& scratch) {
  const auto chain = ScanChain(fs, path);
  if (!chain.ok()) return chain.status();
  if (!chain->damage.ok()) return chain->damage;
  std::string root = storage::JoinPath(scratch, "keelson-verify-XXXXXX");
  if (mkdtemp(root.data()) == nullptr) {
    return absl::FailedPreconditionError(absl::StrCat("can't create a directory in ", scratch, ": ",
                                                      std::generic_category().message(errno)));
  }
  auto result = VerifyChainIn(fs, *chain, root);
  if (auto status = fs.RemoveAll(root); !status.ok() && result.ok()) return status;
  return result;
}

}  // namespace keelson::server
