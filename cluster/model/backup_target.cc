#include "cluster/model/backup_target.h"

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(TargetStorage) {
  static constexpr std::string_view kNames[] = {"remote", "agent-disk", "other-disk"};
  return kNames;
}

void Describe(Fields<SealedValue>& field) {
  field("name", &SealedValue::name, kRequired);
  field("content", &SealedValue::content, kRequired);
}

void Describe(Fields<BackupTarget>& field) {
  field("location", &BackupTarget::location, kRequired);
  field("marker", &BackupTarget::marker);
  field("for_hosts", &BackupTarget::for_hosts, kRequired);
  field("for_managers", &BackupTarget::for_managers, kRequired);
  field("for_admins", &BackupTarget::for_admins, kRequired);
  field("append_only", &BackupTarget::append_only);
}

void Describe(Fields<TargetTest>& field) {
  field.Inline(&TargetTest::target);
  field("creator", &TargetTest::creator);
  field("moved", &TargetTest::moved);
}

void Describe(Fields<TargetTestResult>& field) {
  field("done", &TargetTestResult::done);
  field("error", &TargetTestResult::error);
  field("storage", &TargetTestResult::storage);
  field("append_only", &TargetTestResult::append_only);
}

void Describe(Fields<StoreBackupRequest>& field) {
  field("id", &StoreBackupRequest::id, kRequired);
}

void Describe(Fields<StoreBackupStatus>& field) {
  field("saved", &StoreBackupStatus::saved);
  field("releases", &StoreBackupStatus::releases);
  field("failures", &StoreBackupStatus::failures);
  field("attempted", &StoreBackupStatus::attempted);
  field("request", &StoreBackupStatus::request);
  field("error", &StoreBackupStatus::error);
  field("loss", &StoreBackupStatus::loss);
}

void Describe(Fields<RecoveryState>& field) {
  field("snapshot", &RecoveryState::snapshot, kRequired);
  field("at", &RecoveryState::at);
  field("has_store", &RecoveryState::has_store);
  field("recovered", &RecoveryState::recovered);
  field("complete", &RecoveryState::complete);
}

}  // namespace keelson::model
