// The records by which users, the scheduler leader and the hosts work on backups.
// cluster/backup/README.md describes the protocol.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/model/backup_policy.h"
#include "cluster/model/volume.h"

namespace keelson::model {

// The name in HostInfo::features. The condition fails if the host lacks restic or rsync.
inline constexpr char kBackupsFeature[] = "backups";
// An agent with this feature knows the kinds kRestoreFile.
inline constexpr char kFileRestoreFeature[] = "file-restore";

// One volume in one backup: a snapshot of restic, whose tags hold these fields.
struct VolumeBackup {
  Millis time = 0;  // Whole seconds. It is the same for all volumes of a backup.
  std::string volume = {};
  Volume record = {};
  std::string mount = {};  // The volume's target in the container of `record.owner`.
  BackupMethod method = BackupMethod::kSnapshot;
  int64_t release = 0;
  int64_t parts = 0;  // The host's volumes in this backup. They count only if all have arrived.
  int64_t bytes = 0;  // The size of the volume.
  std::string entry = {};  // The one file or directory at the root of the snapshot.
  // Of the volume's directory. A dump is loaded into an empty one like it.
  int64_t mode = 0;
  int64_t uid = 0;
  int64_t gid = 0;
  std::string snapshot = {};
  friend bool operator==(const VolumeBackup&, const VolumeBackup&) = default;
};
void Describe(Fields<VolumeBackup>& field);

// "20260131-030000", in UTC.
std::string BackupName(Millis time);

struct BackupAttempt {
  Millis time = 0;
  std::optional<std::string> error = {};
  int64_t failures = 0;  // In a row.
  friend bool operator==(const BackupAttempt&, const BackupAttempt&) = default;
};
void Describe(Fields<BackupAttempt>& field);

// The scheduler leader's summary of an application's repository. It outlives `kvctl down`.
struct BackupStatus {
  static constexpr char kKeys[] = "/keelson/apps/*/backup-status";

  std::string target = {};
  std::map<std::string, VolumeBackup> newest = {};   // By volume.
  std::map<std::string, BackupAttempt> failed = {};  // By volume, until a backup succeeds.
  std::set<std::string> running = {};                // The volumes of the backup in progress.
  std::map<std::string, BackupAttempt> drills = {};  // By volume.
  std::optional<std::string> retention_error = {};
  std::optional<BackupAttempt> loss = {};  // The last backup that found data of earlier ones gone.
  Origin origin = {};
};
void Describe(Fields<BackupStatus>& field);

// What a request has done with one volume.
struct BackupResult {
  std::string volume = {};
  std::string host = {};
  VolumeBackup backup = {};
  std::optional<Millis> paused = {};  // For how long containers were paused or stopped.
  bool partial = false;               // The backup lacks other volumes of that host.
  friend bool operator==(const BackupResult&, const BackupResult&) = default;
};
void Describe(Fields<BackupResult>& field);

// A user writes it on a lease, and the scheduler leader adds the outcome. The work is cancelled if
// the key goes.
struct BackupRequest {
  static constexpr char kKeys[] = "/keelson/apps/*/backup-requests/";
  // The consent of the application `from`. It has the request's name, and the requesting
  // application as its value.
  static constexpr char kConsentKeys[] = "/keelson/apps/*/backup-consents/";

  enum class Kind { kBackup, kList, kRestore, kDrill, kRestoreFile };
  enum class State { kWaiting, kRunning, kDone, kFailed, kUnknown };

  Kind kind = Kind::kBackup;
  std::set<std::string> volumes = {};      // Empty selects all.
  std::optional<std::string> target = {};  // In place of the application's.
  std::optional<std::string> backup = {};  // A BackupName. The default is each volume's newest.
  std::optional<std::string> host = {};
  std::optional<AppId> from = {};
  std::optional<ApplicationSpec> application = {};  // For a restore before the first `up`.
  std::optional<std::string> path = {};             // Of kRestoreFile, relative to the volume.

  State state = State::kWaiting;
  std::string message = {};  // The present step, or the error.
  int64_t bytes = 0;         // Of the present step.
  std::vector<BackupResult> results = {};
  std::vector<std::string> notes = {};
  Origin origin = {};
};
void Describe(Fields<BackupRequest>& field);

struct OrderedVolume {
  VolumeBackup backup = {};
  BackupRule rule = {};
  friend bool operator==(const OrderedVolume&, const OrderedVolume&) = default;
};
void Describe(Fields<OrderedVolume>& field);

// One step that the scheduler leader asks of a host, under the application's name and on a lease.
// The host cancels the step and deletes the files of the run when the key goes.
struct BackupOrder {
  static constexpr char kKeys[] = "/keelson/allocations/*/backups/";

  enum class Kind {
    kSave,         // Backs up the volumes.
    kFetch,        // Restores them into the run's directory.
    kTry,          // Runs their `load` and `check` commands in `container`, and stops it.
    kRestoreFile,  // Puts the file `path` of the backup into the live volume.
  };

  int64_t run = 0;
  int64_t step = 0;
  Kind kind = Kind::kSave;
  std::string target = {};
  AppId repository = {};
  std::vector<OrderedVolume> volumes = {};
  std::string container = {};
  std::string pad = {};  // Random bytes in base64, for this step only. See BackupReport::output.
  std::optional<std::string> path = {};
};
void Describe(Fields<BackupOrder>& field);

// The host's response, under the same name. Every user can read it.
struct BackupReport {
  static constexpr char kKeys[] = "/keelson/hosts/*/backups/";

  int64_t run = 0;
  int64_t step = 0;
  bool finished = false;
  std::optional<std::string> error = {};
  // The last output of a command that has failed. It may hold data of the application, so it is
  // encrypted with the order's one-time pad.
  std::string output = {};
  int64_t bytes = 0;
  std::optional<Millis> paused = {};
  std::optional<std::string> loss = {};           // The target has lost data of earlier backups.
  std::map<std::string, std::string> paths = {};  // Of the fetched volumes, by snapshot.
};
void Describe(Fields<BackupReport>& field);

}  // namespace keelson::model
