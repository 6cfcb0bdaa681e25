#include "cluster/model/record_tables.h"

#include <optional>
#include <utility>

#include "base/try.h"
#include "cluster/model/backup_records.h"
#include "cluster/model/backup_target.h"
#include "cluster/model/codec.h"
#include "cluster/model/confinement.h"
#include "cluster/model/endpoint_index.h"
#include "cluster/model/event_records.h"
#include "cluster/model/ingress_records.h"
#include "cluster/model/job_records.h"
#include "cluster/model/mirror.h"
#include "cluster/model/move.h"
#include "cluster/model/ownership.h"
#include "cluster/model/registry_records.h"
#include "cluster/model/task_output.h"
#include "cluster/model/tunnel.h"

namespace keelson::model {
namespace {

std::optional<RecordName> RecordNameIn(std::string_view key, std::string_view keys) {
  std::string_view scope;
  if (const size_t star = keys.find('*'); star != std::string_view::npos) {
    if (!key.starts_with(keys.substr(0, star))) return std::nullopt;
    scope = key.substr(star, key.find('/', star) - star);
    key.remove_prefix(star + scope.size());
    keys.remove_prefix(star + 1);
  }
  if (!key.starts_with(keys)) return std::nullopt;
  return RecordName{std::string(key.substr(keys.size())), std::string(scope)};
}

template <typename T>
void ReportApps(const T& record, const RecordTables::Concerns& concerns) {
  if constexpr (requires { record.apps(); }) {
    for (const AppId& app : record.apps()) concerns(app);
  }
}

}  // namespace

std::string KeyFor(std::string_view keys, const RecordName& name) {
  std::string key(keys);
  if (const size_t star = key.find('*'); star != std::string::npos)
    key.replace(star, 1, name.scope);
  return key + name.name;
}

template <typename T>
absl::Status RecordTables::ApplyTo(std::string_view key, const std::string* value,
                                   const Concerns& concerns) {
  const std::optional<RecordName> name = RecordNameIn(key, T::kKeys);
  if (!name) return absl::OkStatus();
  auto record = value != nullptr ? DecodeText<T>(*value, KeepOrigin::kIfUnknown) : T();
  if (!record.ok()) return record.status();
  if constexpr (requires { record->Validate(*name); }) {
    if (value != nullptr) KEELSON_TRY(record->Validate(*name));
  }
  auto& table = *std::any_cast<Table<T>>(&tables_.try_emplace(T::kKeys, Table<T>()).first->second);
  if (const auto old = table.extract(*name)) ReportApps(old.mapped(), concerns);
  if (value == nullptr) return absl::OkStatus();
  ReportApps(*record, concerns);
  table.emplace(*name, *std::move(record));
  return absl::OkStatus();
}

absl::Status RecordTables::Apply(std::string_view key, const std::string* value,
                                 const Concerns& concerns) {
  absl::Status status;
  status.Update(ApplyTo<CopyState>(key, value, concerns));
  status.Update(ApplyTo<Mirror>(key, value, concerns));
  status.Update(ApplyTo<MirrorHost>(key, value, concerns));
  status.Update(ApplyTo<Move>(key, value, concerns));
  status.Update(ApplyTo<MoveReport>(key, value, concerns));
  status.Update(ApplyTo<BackupSetting>(key, value, concerns));
  status.Update(ApplyTo<BackupStatus>(key, value, concerns));
  status.Update(ApplyTo<BackupRequest>(key, value, concerns));
  status.Update(ApplyTo<BackupOrder>(key, value, concerns));
  status.Update(ApplyTo<BackupReport>(key, value, concerns));
  status.Update(ApplyTo<BackupTarget>(key, value, concerns));
  status.Update(ApplyTo<TargetTest>(key, value, concerns));
  status.Update(ApplyTo<TargetTestResult>(key, value, concerns));
  status.Update(ApplyTo<StoreBackupRequest>(key, value, concerns));
  status.Update(ApplyTo<StoreBackupStatus>(key, value, concerns));
  status.Update(ApplyTo<RecoveryState>(key, value, concerns));
  status.Update(ApplyTo<ScheduleStatus>(key, value, concerns));
  status.Update(ApplyTo<Webhook>(key, value, concerns));
  status.Update(ApplyTo<WebhookStatus>(key, value, concerns));
  status.Update(ApplyTo<IngressSetting>(key, value, concerns));
  status.Update(ApplyTo<Route>(key, value, concerns));
  status.Update(ApplyTo<Certificate>(key, value, concerns));
  status.Update(ApplyTo<Issuer>(key, value, concerns));
  status.Update(ApplyTo<Canary>(key, value, concerns));
  status.Update(ApplyTo<IngressReport>(key, value, concerns));
  status.Update(ApplyTo<TunnelSetting>(key, value, concerns));
  status.Update(ApplyTo<TunnelReport>(key, value, concerns));
  status.Update(ApplyTo<Registration>(key, value, concerns));
  status.Update(ApplyTo<CheckResult>(key, value, concerns));
  status.Update(ApplyTo<ForeignReport>(key, value, concerns));
  status.Update(ApplyTo<RegistrySetting>(key, value, concerns));
  status.Update(ApplyTo<IndexState>(key, value, concerns));
  status.Update(ApplyTo<Claims>(key, value, concerns));
  status.Update(ApplyTo<Share>(key, value, concerns));
  status.Update(ApplyTo<OwnershipState>(key, value, concerns));
  status.Update(ApplyTo<Confinement>(key, value, concerns));
  status.Update(ApplyTo<TrialPaths>(key, value, concerns));
  // It only explains, so an unreadable one must not block its application.
  ApplyTo<TaskOutput>(key, value, concerns).IgnoreError();
  return status;
}

}  // namespace keelson::model
