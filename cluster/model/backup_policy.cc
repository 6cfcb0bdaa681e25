#include "cluster/model/backup_policy.h"

#include "cluster/model/codec.h"

namespace keelson::model {

std::span<const std::string_view> NamesOf(BackupMethod) {
  static constexpr std::string_view kNames[] = {"snapshot", "dump", "stop"};
  return kNames;
}

void Describe(Fields<BackupRule>& field) {
  field("enabled", &BackupRule::enabled);
  field("schedule", &BackupRule::schedule);
  field("keep", &BackupRule::keep);
  field("method", &BackupRule::method);
  field("max_pause", &BackupRule::max_pause);
  field("service", &BackupRule::service);
  field("dump", &BackupRule::dump);
  field("load", &BackupRule::load);
  field("check", &BackupRule::check);
}

void Describe(Fields<BackupSpec>& field) {
  field("target", &BackupSpec::target);
  field("drill", &BackupSpec::drill);
  field("application", &BackupSpec::application);
  field("volumes", &BackupSpec::volumes);
  field("unmounted", &BackupSpec::unmounted);
}

void Describe(Fields<BackupSetting>& field) {
  field("target", &BackupSetting::target, kRequired);
  field("schedule", &BackupSetting::schedule);
  field("keep", &BackupSetting::keep);
}

absl::StatusOr<BackupSpec> BackupSpecOf(const ApplicationSpec& application) {
  const JsonValue* const document = application.origin.object.get();
  const JsonValue* const json = document != nullptr ? document->Find("x-backup") : nullptr;
  return json != nullptr ? Decode<BackupSpec>(*json) : BackupSpec();
}

}  // namespace keelson::model
