#include "server/kvd/convert_command.h"

#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/try.h"
#include "proto/keelson/backup_files.h"
#include "server/kvd/backup_commands.h"
#include "server/node/convert.h"
#include "server/zookeeper/export.h"
#include "storage/fs/posix_fs.h"

namespace keelson::server {
namespace {

struct ConvertFlags {
  bool to_zookeeper = false;
  std::optional<std::string> at;
  zookeeper::ExportOptions options;
};

absl::StatusOr<ConvertFlags> ParseConvertFlags(std::map<std::string, std::string> values) {
  ConvertFlags flags;
  if (const auto to = values.extract("to")) {
    flags.to_zookeeper = to.mapped() == "zookeeper";
    if (!flags.to_zookeeper && to.mapped() != "etcd") {
      return absl::InvalidArgumentError(
          absl::StrCat("--to is etcd or zookeeper, not \"", to.mapped(), "\""));
    }
  }
  for (const auto& [name, value] : values) {
    bool* const target = name == "keep-sessions"     ? &flags.options.keep_sessions
                         : name == "drop-other-keys" ? &flags.options.drop_other_keys
                                                     : nullptr;
    if (target == nullptr && name != "at")
      return absl::InvalidArgumentError(absl::StrCat("convert knows no --", name));
    if (!flags.to_zookeeper)
      return absl::InvalidArgumentError(absl::StrCat("--", name, " needs --to zookeeper"));
    if (target == nullptr) {
      flags.at = value;
    } else if (value == "true" || value == "false") {
      *target = value == "true";
    } else {
      return absl::InvalidArgumentError(
          absl::StrCat("--", name, " is true or false, not \"", value, "\""));
    }
  }
  if (flags.options.keep_sessions && flags.at.value_or("latest") != "latest") {
    return absl::InvalidArgumentError(
        "--keep-sessions needs the last state of the cluster; omit it, or use --at latest");
  }
  return flags;
}

// A file that is no snapshot is no misuse of the command line.
absl::Status BlameTheFile(const absl::Status& status) {
  return absl::IsInvalidArgument(status) ? absl::DataLossError(status.message()) : status;
}

absl::StatusOr<std::string> ConvertForEtcd(storage::FileSystem& fs, const ConvertRequest& request) {
  const auto versions = ConvertToEtcd(fs, request.file, request.out, request.progress);
  if (!versions.ok()) return BlameTheFile(versions.status());
  return absl::StrCat("wrote ", *versions, " versions of keys into ", request.out,
                      ": `etcdutl snapshot restore ", request.out, "` restores them");
}

absl::StatusOr<std::unique_ptr<Backup>> OpenBackupToConvert(storage::FileSystem& fs,
                                                            const std::string& path,
                                                            const ConvertFlags& flags) {
  if (flags.at) return OpenBackupAt(fs, path, *flags.at, BackupUse::kConvert);
  if (fs.List(path).ok() || fs.Exists(path + backup_files::kChangesSuffix).value_or(false)) {
    return absl::InvalidArgumentError(absl::StrCat(
        path, " is a directory or a continuous backup; add --at REVISION, TIME or latest"));
  }
  auto backup = Backup::Open(fs, path);
  if (!backup.ok()) return BlameTheFile(backup.status());
  return backup;
}

}  // namespace

absl::StatusOr<std::string> ConvertSnapshot(const ConvertRequest& request) {
  KEELSON_TRY_VALUE(flags, ParseConvertFlags(request.flags));
  if (request.out.empty()) return absl::InvalidArgumentError("OUT must not be empty");
  storage::PosixFileSystem fs;
  if (!flags.to_zookeeper) return ConvertForEtcd(fs, request);

  KEELSON_TRY_VALUE(backup, OpenBackupToConvert(fs, request.file, flags));
  flags.options.progress = request.progress;
  const auto report = zookeeper::WriteDataDirectory(fs, *backup, request.out, flags.options);
  if (report.ok()) return absl::StrJoin(*report, "\n");
  return absl::FailedPreconditionError(
      absl::StrCat("can't convert ", request.file, ": ", report.status().message()));
}

}  // namespace keelson::server
