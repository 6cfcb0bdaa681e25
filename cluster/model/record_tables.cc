#include "cluster/model/record_tables.h"

#include <optional>
#include <utility>

#include "base/try.h"
#include "cluster/model/codec.h"
#include "cluster/model/confinement.h"
#include "cluster/model/dns_records.h"
#include "cluster/model/endpoint_index.h"
#include "cluster/model/event_records.h"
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
  // A TaskOutput only explains, so an unreadable one must not block its application.
  if (!record.ok()) return std::is_same_v<T, TaskOutput> ? absl::OkStatus() : record.status();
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

template <typename... Records>
absl::Status RecordTables::ApplyToEach(RecordList<Records...>, std::string_view key,
                                       const std::string* value, const Concerns& concerns) {
  absl::Status status;
  (status.Update(ApplyTo<Records>(key, value, concerns)), ...);
  return status;
}

absl::Status RecordTables::Apply(std::string_view key, const std::string* value,
                                 const Concerns& concerns) {
  return ApplyToEach(TabledRecords(), key, value, concerns);
}

}  // namespace keelson::model
