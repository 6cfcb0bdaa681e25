// What users ask of backups: `x-backup` in a release, and the setting of the cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cluster/model/application.h"
#include "cluster/model/backup_schedule.h"

namespace keelson::model {

enum class BackupMethod { kSnapshot, kDump, kStop };
std::span<const std::string_view> NamesOf(BackupMethod);

// An absent field of a volume's rule comes from the application's, and then from the cluster's.
struct BackupRule {
  bool enabled = true;
  std::optional<BackupSchedule> schedule = {};
  std::optional<Retention> keep = {};
  std::optional<BackupMethod> method = {};
  std::optional<absl::Duration> max_pause = {};
  // The rest is only for volumes. The three commands run in a container of `service`.
  std::optional<std::string> service = {};
  StringList dump = {};
  StringList load = {};
  StringList check = {};
  friend bool operator==(const BackupRule&, const BackupRule&) = default;
};
void Describe(Fields<BackupRule>& field);

// Stored as "x-backup" of the application, which is part of no container's hash.
struct BackupSpec {
  std::optional<std::string> target = {};
  std::optional<BackupSchedule> drill = {};
  std::optional<BackupRule> application = {};
  std::map<std::string, BackupRule> volumes = {};  // By the real name, or by "SERVICE:TARGET".
  // The named volumes of the file that no deployed service mounts, such as those of `kvctl run`.
  std::map<std::string, BackupRule> unmounted = {};
  friend bool operator==(const BackupSpec&, const BackupSpec&) = default;
};
void Describe(Fields<BackupSpec>& field);

// It is read apart from the release, so that a rule of a later version does not stop a rollout.
absl::StatusOr<BackupSpec> BackupSpecOf(const ApplicationSpec& application);

// Backs up every application that does not say otherwise. Only admins write it.
struct BackupSetting {
  static constexpr char kKeys[] = "/keelson/settings/_/backup";

  std::string target = {};
  std::optional<BackupSchedule> schedule = {};  // The default is daily.
  std::optional<Retention> keep = {};           // The default is kDefaultRetention.
  Origin origin = {};
};
void Describe(Fields<BackupSetting>& field);

}  // namespace keelson::model
