// The records of a ClusterView that need no index: one table for each type. Such a type has
//
//   static constexpr char kKeys[] = "/keelson/hosts/*/moves/";  // The `*` is optional.
//   void Describe(Fields<T>& field);                            // beside the type
//   std::set<AppId> apps() const;  // optional: the applications that a change concerns
//   absl::Status Validate(const RecordName&) const;  // optional: a failure makes it unreadable
//
// and an entry in TabledRecords.
#pragma once

#include <any>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>

#include "absl/status/status.h"
#include "cluster/model/ids.h"

namespace keelson::model {

struct RecordName {
  std::string name = {};   // The rest of the key after kKeys. It may be empty, or contain slashes.
  std::string scope = {};  // The host or application in place of the `*`.
  friend auto operator<=>(const RecordName&, const RecordName&) = default;
};

std::string KeyFor(std::string_view keys, const RecordName& name);
template <typename T>
std::string KeyFor(const RecordName& name) {
  return KeyFor(T::kKeys, name);
}

template <typename... Records>
struct RecordList {
  template <typename T>
  static constexpr bool kHas = (std::is_same_v<T, Records> || ...);
};

using TabledRecords =
    // NOLINTNEXTLINE(bugprone-forward-declaration-namespace): schedule::Move is another type.
    RecordList<struct CopyState, struct Mirror, struct MirrorHost, struct Move, struct MoveReport,
               struct BackupSetting, struct BackupStatus, struct BackupRequest, struct BackupOrder,
               struct BackupReport, struct BackupTarget, struct TargetTest, struct TargetTestResult,
               struct StoreBackupRequest, struct StoreBackupStatus, struct RecoveryState,
               struct ScheduleStatus, struct Webhook, struct WebhookStatus, struct OutageReport,
               struct IngressSetting, struct Route, struct Certificate, struct Issuer,
               struct Canary, struct IngressReport, struct TunnelSetting, struct TunnelReport,
               struct Registration, struct CheckResult, struct ForeignReport,
               struct RegistrySetting, struct IndexState, struct Claims, struct Share,
               struct OwnershipState, struct Confinement, struct TrialPaths, struct TaskOutput,
               struct DnsZone, struct DnsZoneTest, struct EntryAddress, struct EntryAssignment,
               struct EntryReport>;

class RecordTables {
 public:
  template <typename T>
  using Table = std::map<RecordName, T>;
  using Concerns = std::function<void(const AppId&)>;

  // A null `value` is a deletion. An unreadable value leaves the last readable one in place. A key
  // that belongs to no table is ignored.
  absl::Status Apply(std::string_view key, const std::string* value, const Concerns& concerns);

  template <typename T>
  const Table<T>& Of() const {
    static_assert(TabledRecords::kHas<T>,
                  "add the type to TabledRecords, or its table stays empty");
    static const auto* const empty = new Table<T>;
    const auto found = tables_.find(T::kKeys);
    return found != tables_.end() ? *std::any_cast<Table<T>>(&found->second) : *empty;
  }

  // Null if there is no such record.
  template <typename T>
  const T* Find(const RecordName& name) const {
    const Table<T>& table = Of<T>();
    const auto found = table.find(name);
    return found != table.end() ? &found->second : nullptr;
  }

 private:
  template <typename T>
  absl::Status ApplyTo(std::string_view key, const std::string* value, const Concerns& concerns);
  template <typename... Records>
  absl::Status ApplyToEach(RecordList<Records...>, std::string_view key, const std::string* value,
                           const Concerns& concerns);

  std::map<std::string_view, std::any> tables_;  // By kKeys.
};

}  // namespace keelson::model
