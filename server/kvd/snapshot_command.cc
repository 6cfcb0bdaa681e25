#include "server/kvd/snapshot_command.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/flag_reader.h"
#include "base/logger.h"
#include "base/try.h"
#include "server/etcd/etcd_backup.h"
#include "server/etcd/etcd_dump.h"
#include "server/kvd/backup_commands.h"
#include "server/kvd/convert_command.h"
#include "server/kvd/flag_checks.h"
#include "server/kvd/flags.h"
#include "server/kvd/initial_cluster.h"
#include "server/loop/system_random.h"
#include "server/node/restore.h"
#include "server/zookeeper/import.h"
#include "storage/fs/posix_fs.h"
#include "storage/snapshot/archive.h"

namespace keelson::server {
namespace {

constexpr const char* kUsage =
    R"(FILE is a snapshot of Keelson (`kvctl snapshot save`) or a backup of etcd.

kvd snapshot status FILE [-o table|json|simple]
    Checks the file and prints what it holds.

kvd snapshot convert FILE OUT [--to etcd]
    Writes a backup for etcd from a snapshot of Keelson; `etcdutl snapshot restore` restores it.

kvd snapshot convert FILE DIR --to zookeeper [flags]
    Writes a dataDir for ZooKeeper 3.8 or 3.9, with the znodes, their ACLs and their sequence
    counters. DIR must be empty or missing. Copy it to every server of the ensemble. Sessions
    expire, and ZooKeeper deletes their ephemeral nodes after the session timeout.
      --keep-sessions                     lets clients resume the sessions that began on ZooKeeper;
                                          safe only if no client was served after the backup
      --drop-other-keys                   leaves out the keys outside /zookeeper/; without it, a
                                          backup that has such keys is refused
      --at REVISION|TIME|latest           the moment to convert from `kvctl backup --follow`;
                                          FILE may then be the directory of the backups

kvd snapshot dump FILE
    Prints the users, the roles and the keys without a lease of a backup in the format of etcd, as
    lines of JSON. `kvctl cluster recover` runs this.

kvd snapshot verify FILE [--scratch-dir DIR]
    Restores a backup with its changes below DIR (default: $TMPDIR or /var/tmp), compares
    it with the recorded hash, removes it, and prints JSON. `kvctl backup verify` runs this.

kvd snapshot restore FILE --data-dir DIR [flags]
    Makes the data directory of a member of a new cluster, with all keys, their history, leases,
    users and roles. Run it for each member, with the same file and the same --initial-cluster, then
    start them with the same flags. FILE may also be the dataDir of a stopped ZooKeeper server; its
    znodes, zxids, ACLs and sessions are then kept.
      --zookeeper-log-dir DIR             ZooKeeper's dataLogDir, if it has one
      --at REVISION|TIME|latest           the moment to restore from `kvctl backup --follow`;
                                          FILE may then be the directory of the backups
      --name NAME                         this member's name (default "default")
      --initial-cluster NAME=URL,...      all members (default "default=http://localhost:2380")
      --initial-advertise-peer-urls URL   this member's (default "http://localhost:2380")
      --initial-cluster-token TOKEN       tells clusters with the same URLs apart
                                          (default "etcd-cluster")
      --data-dir DIR                      must be empty or missing (default "NAME.etcd")
      --wal-dir DIR                       for the log (default: in the data directory)
      --skip-hash-check                   for a file that has no checksum at its end
      --bump-revision N                   the revision rises by N, for watchers that saw more
                                          than the snapshot holds; only with --mark-compacted
      --mark-compacted                    all that is restored is compacted; only with
                                          --bump-revision
)";

constexpr char kZooKeeperLogFlag[] = "zookeeper-log-dir";

constexpr int kDone = 0;
constexpr int kFailed = 1;
constexpr int kMisused = 2;

struct Flags {
  std::map<std::string, std::string> values;  // names without dashes; "" for one without a value
  std::vector<std::string> files;
};

constexpr std::array<std::string_view, 2> kRestoreSwitches = {"skip-hash-check", "mark-compacted"};
constexpr std::array<std::string_view, 2> kConvertSwitches = {"keep-sessions", "drop-other-keys"};
// What kvd itself knows by the same name.
constexpr std::array<std::string_view, 6> kMemberFlags = {"name",
                                                          "data-dir",
                                                          "wal-dir",
                                                          "initial-cluster",
                                                          "initial-advertise-peer-urls",
                                                          "initial-cluster-token"};

template <typename Names>
bool Has(const Names& names, std::string_view name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

// In Go's syntax: one or two dashes, --flag=value or --flag value.
absl::StatusOr<Flags> Split(const std::vector<std::string>& arguments, size_t files) {
  Flags flags;
  for (FlagReader reader(arguments); reader.Next();) {
    if (!reader.is_flag()) {
      flags.files.push_back(reader.word());
      continue;
    }
    const std::string name = reader.name();
    const bool is_switch = Has(kRestoreSwitches, name) || Has(kConvertSwitches, name);
    const auto value = is_switch ? reader.SwitchValue() : reader.TakeValue();
    if (!value) return absl::InvalidArgumentError(absl::StrCat("--", name, " needs a value"));
    flags.values[name] = *value;
  }
  if (flags.files.size() == files) return flags;
  return absl::InvalidArgumentError(files == 1 ? "one FILE is expected"
                                               : "FILE and OUT are expected");
}

int Report(const absl::Status& status) {
  std::fprintf(stderr, "kvd: %s\n", std::string(status.message()).c_str());
  if (!absl::IsInvalidArgument(status)) return kFailed;
  std::fprintf(stderr, "Run kvd snapshot --help for the commands and flags.\n");
  return kMisused;
}

// One line on a terminal that is written over; nothing elsewhere.
class ProgressLine {
 public:
  ~ProgressLine() {
    if (shown_ >= 0) std::fputc('\n', stderr);
  }
  void Show(const char* what, uint64_t done, uint64_t total) {
    const int percent = total == 0 ? 100 : static_cast<int>(done * 100 / total);
    if (!terminal_ || (what == what_ && percent == shown_)) return;
    if (shown_ >= 0 && what != what_) std::fputc('\n', stderr);
    what_ = what;
    shown_ = percent;
    constexpr int kWidth = 40;
    const std::string bar(static_cast<size_t>(percent * kWidth / 100), '#');
    std::fprintf(stderr, "\r%-9s [%-*s] %3d %%", what, kWidth, bar.c_str(), percent);
    std::fflush(stderr);
  }

 private:
  const bool terminal_ = isatty(STDERR_FILENO) != 0;
  const char* what_ = nullptr;
  int shown_ = -1;
};

std::string Bytes(uint64_t bytes) {
  double size = static_cast<double>(bytes);
  for (const char* unit : {"B", "kB", "MB", "GB"}) {
    const int decimals = size < 10 && bytes >= 1000 ? 1 : 0;
    if (size < 1000) return absl::StrFormat("%.*f %s", decimals, size, unit);
    size /= 1000;
  }
  return absl::StrFormat("%.1f TB", size);
}

void PrintTable(const std::vector<std::pair<std::string, std::string>>& columns) {
  std::string rule = "+";
  std::string names = "|";
  std::string values = "|";
  for (const auto& [name, value] : columns) {
    const size_t width = std::max(name.size(), value.size());
    absl::StrAppend(&rule, std::string(width + 2, '-'), "+");
    absl::StrAppend(&names, " ", name, std::string(width - name.size(), ' '), " |");
    absl::StrAppend(&values, " ", std::string(width - value.size(), ' '), value, " |");
  }
  std::printf("%s\n%s\n%s\n%s\n%s\n", rule.c_str(), names.c_str(), rule.c_str(), values.c_str(),
              rule.c_str());
}

struct Facts {
  uint32_t hash = 0;
  int64_t revision = 0;
  int64_t keys = 0;
  uint64_t bytes = 0;
  std::string version = {};  // of what is stored
};

absl::Status PrintFacts(const Facts& facts, const std::string& format) {
  const std::string hash = absl::StrFormat("%08x", facts.hash);
  if (format == "json") {
    std::printf(
        "{\"hash\":%u,\"revision\":%lld,\"totalKey\":%lld,\"totalSize\":%llu,\"version\":\"%s\"}\n",
        facts.hash, static_cast<long long>(facts.revision), static_cast<long long>(facts.keys),
        static_cast<unsigned long long>(facts.bytes), facts.version.c_str());
  } else if (format == "simple") {
    std::printf("%s, %lld, %lld, %s, %s\n", hash.c_str(), static_cast<long long>(facts.revision),
                static_cast<long long>(facts.keys), Bytes(facts.bytes).c_str(),
                facts.version.c_str());
  } else if (format == "table") {
    PrintTable({{"HASH", hash},
                {"REVISION", absl::StrCat(facts.revision)},
                {"TOTAL KEYS", absl::StrCat(facts.keys)},
                {"TOTAL SIZE", Bytes(facts.bytes)},
                {"VERSION", facts.version}});
  } else {
    return absl::InvalidArgumentError(
        absl::StrCat("-o is table, json or simple, not \"", format, "\""));
  }
  return absl::OkStatus();
}

absl::StatusOr<Facts> ReadFacts(const std::string& path) {
  storage::PosixFileSystem fs;
  ProgressLine line;
  const auto check = [&line](uint64_t done, uint64_t total) { line.Show("checking", done, total); };
  if (EtcdBackup::IsOne(fs, path)) {
    const auto backup = EtcdBackup::Open(fs, path);
    if (!backup.ok()) return backup.status();
    if (auto status = (*backup)->Verify(check); !status.ok()) return status;
    const auto facts = (*backup)->Read();
    if (!facts.ok()) return facts.status();
    return Facts{facts->hash, facts->revision, facts->keys, (*backup)->bytes(), "etcd"};
  }
  const auto archive = storage::ArchiveReader::Open(&fs, path);
  if (!archive.ok()) return archive.status();
  if (auto status = (*archive)->Verify(check); !status.ok()) return status;
  const storage::ArchiveFacts& facts = (*archive)->facts();
  return Facts{facts.hash, facts.manifest.revision, facts.keys, facts.file_bytes, kStorageVersion};
}

absl::Status RunStatus(const Flags& flags) {
  std::string format = "table";
  for (const auto& [name, value] : flags.values) {
    if (name != "o" && name != "w" && name != "write-out") {
      return absl::InvalidArgumentError(absl::StrCat("status knows no --", name));
    }
    format = value;
  }
  const auto facts = ReadFacts(flags.files[0]);
  // A file that is no snapshot is no misuse of the command line.
  if (absl::IsInvalidArgument(facts.status())) return absl::DataLossError(facts.status().message());
  return facts.ok() ? PrintFacts(*facts, format) : facts.status();
}

absl::Status RunConvert(const Flags& flags) {
  absl::StatusOr<std::string> report;
  {
    ProgressLine line;
    const auto show = [&line](const char* what, uint64_t done, uint64_t total) {
      line.Show(what, done, total);
    };
    report = ConvertSnapshot({flags.files[0], flags.files[1], flags.values, show});
  }
  if (report.ok()) std::puts(report->c_str());
  return report.status();
}

absl::Status RunDump(const Flags& flags) {
  if (!flags.values.empty()) return absl::InvalidArgumentError("dump has no flags");
  storage::PosixFileSystem fs;
  const auto backup = EtcdBackup::Open(fs, flags.files[0]);
  absl::Status status =
      backup.ok() ? (*backup)->Verify([](uint64_t, uint64_t) {}) : backup.status();
  if (status.ok()) {
    status = DumpEtcdBackup(fs, flags.files[0], [](const auto& line) { std::puts(line.c_str()); });
  }
  if (!status.ok()) return absl::DataLossError(status.message());
  const bool written = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  return written ? absl::OkStatus() : absl::DataLossError("can't write the output");
}

absl::Status TakeBump(const std::string& text, bool mark_compacted, int64_t* bump) {
  if (!absl::SimpleAtoi(text, bump) || *bump < 0 || *bump > int64_t{1} << 48) {
    return absl::InvalidArgumentError(
        absl::StrCat("--bump-revision: \"", text, "\" is not a number of revisions"));
  }
  if ((*bump > 0) == mark_compacted) return absl::OkStatus();
  return absl::InvalidArgumentError("--bump-revision and --mark-compacted need each other");
}

absl::StatusOr<RestoreOptions> RestoreOptionsOf(const Flags& flags) {
  RestoreOptions options;
  options.archive = flags.files[0];
  std::vector<std::string> for_member;
  std::string bump = "0";
  bool mark_compacted = false;
  for (const auto& [name, value] : flags.values) {
    if (Has(kMemberFlags, name)) {
      for_member.push_back(absl::StrCat("--", name, "=", value));
    } else if (name == "at" || name == kZooKeeperLogFlag) {
      continue;  // ChooseBackup reads it
    } else if (name == "bump-revision") {
      bump = value;
    } else if (Has(kRestoreSwitches, name) && (value == "true" || value == "false")) {
      (name == "mark-compacted" ? mark_compacted : options.skip_checksum) = value == "true";
    } else {
      return absl::InvalidArgumentError(absl::StrCat("restore knows no --", name, "=", value));
    }
  }
  if (auto status = TakeBump(bump, mark_compacted, &options.bump_revision); !status.ok())
    return status;
  const auto parsed = ParseFlags(for_member);
  if (!parsed.ok()) return parsed.status();
  if (auto status = CheckNewCluster(*parsed); !status.ok()) return status;
  auto member = NodeOptionsOf(*parsed);
  if (!member.ok()) return member.status();
  if (!member->first_start_error.ok()) return member->first_start_error;
  options.member = *std::move(member);
  return options;
}

// Returns null for an ordinary file, which RestoreMember opens.
absl::StatusOr<std::shared_ptr<const Backup>> ChooseBackup(storage::FileSystem& fs,
                                                           const Flags& flags) {
  const std::string& path = flags.files[0];
  const auto at = flags.values.find("at");
  const auto logs = flags.values.find(kZooKeeperLogFlag);
  const bool has_logs = logs != flags.values.end();
  if (zookeeper::IsDataDirectory(fs, path)) {
    if (at != flags.values.end())
      return absl::InvalidArgumentError("--at does not apply to ZooKeeper's data");
    KEELSON_TRY_VALUE(import, zookeeper::ReadDataDirectory(
                                  fs, path, has_logs ? std::optional(logs->second) : std::nullopt));
    for (const std::string& note : import.notes) std::fprintf(stderr, "kvd: %s\n", note.c_str());
    return import.backup;
  }
  if (has_logs)
    return absl::InvalidArgumentError(
        absl::StrCat(path, " is not a data directory of ZooKeeper: it has no version-2"));
  if (at != flags.values.end()) return OpenBackupAt(fs, path, at->second, BackupUse::kRestore);
  KEELSON_TRY(CheckRestoreWithoutMoment(fs, path));
  return nullptr;
}

absl::Status RunRestore(const Flags& flags) {
  auto options = RestoreOptionsOf(flags);
  if (!options.ok()) return options.status();
  storage::PosixFileSystem fs;
  KEELSON_TRY(BeginRestore(fs, *options));
  KEELSON_TRY_VALUE(backup, ChooseBackup(fs, flags));
  options->backup = std::move(backup);
  absl::StatusOr<Restored> restored;
  {
    ProgressLine line;
    options->progress = [&line](const char* what, uint64_t done, uint64_t total) {
      line.Show(what, done, total);
    };
    restored = RestoreMember(fs, *options, MakeSystemRandom());
  }
  if (!restored.ok()) {
    // As above: what was named is wrong, not how.
    const bool misused = absl::IsInvalidArgument(restored.status());
    return misused ? absl::DataLossError(restored.status().message()) : restored.status();
  }
  std::printf("restored %lld keys at revision %lld into %s: member %s of cluster %s\n",
              static_cast<long long>(restored->keys), static_cast<long long>(restored->revision),
              options->member.data_dir.c_str(), Hex(restored->member_id).c_str(),
              Hex(restored->cluster_id).c_str());
  if (restored->identities > 0) {
    std::fprintf(stderr,
                 "identities that were revoked after the snapshot are valid again: check `kvctl "
                 "identity list`, and repeat `kvctl identity revoke`\n");
  }
  return absl::OkStatus();
}

absl::Status RunVerify(const Flags& flags) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing changes the environment
  const char* const temporary = std::getenv("TMPDIR");
  std::string scratch = temporary != nullptr && *temporary != '\0' ? temporary : "/var/tmp";
  for (const auto& [name, value] : flags.values) {
    if (name != "scratch-dir") {
      return absl::InvalidArgumentError(absl::StrCat("verify has no flag --", name));
    }
    scratch = value;
  }
  storage::PosixFileSystem fs;
  const auto report = VerifyBackup(fs, flags.files[0], scratch);
  if (!report.ok()) return absl::DataLossError(report.status().message());
  std::printf("%s\n", report->c_str());
  return absl::OkStatus();
}

}  // namespace

int RunSnapshotCommand(const std::vector<std::string>& arguments) {
  const std::string verb = arguments.empty() ? "" : arguments[0];
  if (verb == "--help" || verb == "-h" || verb == "help") {
    std::fputs(kUsage, stdout);
    return kDone;
  }
  if (verb != "status" && verb != "restore" && verb != "convert" && verb != "verify" &&
      verb != "dump") {
    std::fprintf(stderr, "kvd: snapshot status, restore, verify, dump or convert, not \"%s\"\n%s",
                 verb.c_str(), kUsage);
    return kMisused;
  }
  const std::vector<std::string> rest(arguments.begin() + 1, arguments.end());
  if (std::find(rest.begin(), rest.end(), "--help") != rest.end()) {
    std::fputs(kUsage, stdout);
    return kDone;
  }
  const auto flags = Split(rest, verb == "convert" ? 2 : 1);
  if (!flags.ok()) return Report(flags.status());
  const absl::Status status = verb == "status"    ? RunStatus(*flags)
                              : verb == "convert" ? RunConvert(*flags)
                              : verb == "verify"  ? RunVerify(*flags)
                              : verb == "dump"    ? RunDump(*flags)
                                                  : RunRestore(*flags);
  return status.ok() ? kDone : Report(status);
}

}  // namespace keelson::server
