#include "cluster/model/backup_records.h"

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(BackupRequest::Kind) {
  static constexpr std::string_view kNames[] = {"backup", "list", "restore", "drill",
                                                "restore-file"};
  return kNames;
}

std::span<const std::string_view> NamesOf(BackupRequest::State) {
  static constexpr std::string_view kNames[] = {"waiting", "running", "done", "failed", "unknown"};
  return kNames;
}

std::span<const std::string_view> NamesOf(BackupOrder::Kind) {
  static constexpr std::string_view kNames[] = {"save", "fetch", "try", "restore-file"};
  return kNames;
}

void Describe(Fields<VolumeBackup>& field) {
  field("time", &VolumeBackup::time);
  field("volume", &VolumeBackup::volume);
  field("record", &VolumeBackup::record);
  field("mount", &VolumeBackup::mount);
  field("method", &VolumeBackup::method);
  field("release", &VolumeBackup::release);
  field("parts", &VolumeBackup::parts);
  field("bytes", &VolumeBackup::bytes);
  field("entry", &VolumeBackup::entry);
  field("mode", &VolumeBackup::mode);
  field("uid", &VolumeBackup::uid);
  field("gid", &VolumeBackup::gid);
  field("snapshot", &VolumeBackup::snapshot);
}

void Describe(Fields<BackupAttempt>& field) {
  field("time", &BackupAttempt::time);
  field("error", &BackupAttempt::error);
  field("failures", &BackupAttempt::failures);
}

void Describe(Fields<BackupStatus>& field) {
  field("target", &BackupStatus::target);
  field("newest", &BackupStatus::newest);
  field("failed", &BackupStatus::failed);
  field("running", &BackupStatus::running);
  field("drills", &BackupStatus::drills);
  field("retention_error", &BackupStatus::retention_error);
  field("loss", &BackupStatus::loss);
}

void Describe(Fields<BackupResult>& field) {
  field("volume", &BackupResult::volume);
  field("host", &BackupResult::host);
  field("backup", &BackupResult::backup);
  field("paused", &BackupResult::paused);
  field("partial", &BackupResult::partial);
}

void Describe(Fields<BackupRequest>& field) {
  field("kind", &BackupRequest::kind, kRequired);
  field("volumes", &BackupRequest::volumes);
  field("target", &BackupRequest::target);
  field("backup", &BackupRequest::backup);
  field("host", &BackupRequest::host);
  field("from", &BackupRequest::from);
  field("application", &BackupRequest::application);
  field("path", &BackupRequest::path);
  field("state", &BackupRequest::state);
  field("message", &BackupRequest::message);
  field("bytes", &BackupRequest::bytes);
  field("results", &BackupRequest::results);
  field("notes", &BackupRequest::notes);
}

void Describe(Fields<OrderedVolume>& field) {
  field("backup", &OrderedVolume::backup);
  field("rule", &OrderedVolume::rule);
}

void Describe(Fields<BackupOrder>& field) {
  field("run", &BackupOrder::run);
  field("step", &BackupOrder::step);
  field("kind", &BackupOrder::kind, kRequired);
  field("target", &BackupOrder::target);
  field("repository", &BackupOrder::repository);
  field("volumes", &BackupOrder::volumes);
  field("container", &BackupOrder::container);
  field("pad", &BackupOrder::pad);
  field("path", &BackupOrder::path);
}

void Describe(Fields<BackupReport>& field) {
  field("run", &BackupReport::run);
  field("step", &BackupReport::step);
  field("finished", &BackupReport::finished);
  field("error", &BackupReport::error);
  field("output", &BackupReport::output);
  field("bytes", &BackupReport::bytes);
  field("paused", &BackupReport::paused);
  field("loss", &BackupReport::loss);
  field("paths", &BackupReport::paths);
}

std::string BackupName(Millis time) {
  return absl::FormatTime("%Y%m%d-%H%M%S", absl::FromUnixMillis(time), absl::UTCTimeZone());
}

}  // namespace keelson::model
