// The records of backup targets, and of the store's own backups: cluster/targets/README.md.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "cluster/model/backup_records.h"
#include "cluster/model/ids.h"
#include "cluster/model/origin.h"
#include "proto/keelson/backup_targets.h"

namespace keelson::model {

// As client::SealedSecret.
struct SealedValue {
  std::string name = {};
  std::string content = {};  // base64
  friend bool operator==(const SealedValue&, const SealedValue&) = default;
};

// By the target's name. An admin stores it once all hosts have passed its test.
struct BackupTarget {
  static constexpr const char* kKeys = backup_targets::kTargets;

  std::string location = {};
  // Of a directory: the name of a file that one host has created in it. A host that does not see
  // the file has another directory at that path.
  std::string marker = {};
  // The members read these three, which differ in who may open them.
  SealedValue for_hosts = {};     // The credentials, and the applications' password.
  SealedValue for_managers = {};  // The password of the cluster's repository.
  SealedValue for_admins = {};    // The recovery key.
  bool append_only = false;       // At its test, the target has refused to delete a snapshot.
  friend bool operator==(const BackupTarget&, const BackupTarget&) = default;
};
void Describe(Fields<BackupTarget>& field);

// By a random id, on a lease: asks the hosts to try a target.
struct TargetTest {
  static constexpr const char* kKeys = backup_targets::kTests;

  BackupTarget target = {};
  std::optional<std::string> creator = {};  // Only this host responds. It prepares the target.
  bool moved = false;                       // The creator must find the repositories there.
};
void Describe(Fields<TargetTest>& field);

enum class TargetStorage { kRemote, kAgentDisk, kOtherDisk };
std::span<const std::string_view> NamesOf(TargetStorage);

// By the id of the test. The host deletes it when the test is gone.
struct TargetTestResult {
  static constexpr char kKeys[] = "/keelson/hosts/*/target-tests/";

  bool done = false;
  std::optional<std::string> error = {};
  TargetStorage storage = TargetStorage::kRemote;
  bool append_only = false;  // Only the creator tests that.
};
void Describe(Fields<TargetTestResult>& field);

// One record, which admins write.
struct StoreBackupRequest {
  static constexpr char kKeys[] = "/keelson/settings/_/store-backup";

  std::string id = {};
};
void Describe(Fields<StoreBackupRequest>& field);

// By the target's name. The scheduler leader writes it after each attempt.
struct StoreBackupStatus {
  static constexpr char kKeys[] = "/keelson/places/_/store-backups/";

  std::optional<Millis> saved = {};  // The start of the last good backup.
  // The running releases, and those of the newest backups of volumes, at the last attempt.
  std::string releases = {};  // A hash.
  int64_t failures = 0;       // In a row.
  Millis attempted = 0;
  std::string request = {};  // The StoreBackupRequest that the attempt has seen.
  std::optional<std::string> error = {};
  std::optional<BackupAttempt> loss = {};  // The last backup that found data of earlier ones gone.
};
void Describe(Fields<StoreBackupStatus>& field);

// One record: `kvctl cluster recover` has begun to fill this cluster.
struct RecoveryState {
  static constexpr char kKeys[] = "/keelson/settings/_/recovery";

  std::string snapshot = {};             // Of the store.
  std::optional<Millis> at = {};         // The user wants no backup that is newer.
  bool has_store = false;                // Keys, users, roles and settings are back.
  std::set<std::string> recovered = {};  // Applications.
  bool complete = false;  // Until then, a backup of the store would hide the good one.
};
void Describe(Fields<RecoveryState>& field);

}  // namespace keelson::model
