#include "server/apply/entry_judge.h"

#include "proto/keelson/entry.pb.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

StoreToJudgeBy StoreOfBatch(storage::ApplyBatch& batch, uint32_t cluster_version,
                            absl::Status* read_status) {
  const auto next_lease_key = [&batch, read_status](int64_t lease, std::string_view from) {
    auto key = batch.NextLeaseKey(lease, from);
    read_status->Update(key.status());
    return key;
  };
  const auto get =
      [&batch, read_status](std::string_view key) -> absl::StatusOr<std::optional<std::string>> {
    const auto found = batch.Get(key);
    read_status->Update(found.status());
    if (!found.ok()) return found.status();
    return *found == nullptr ? std::nullopt : std::optional<std::string>((*found)->value);
  };
  return {next_lease_key, get, cluster_version};
}

}  // namespace

EntryJudge::EntryJudge(const AccessTable& access, const v1::LogEntry& entry,
                       storage::ApplyBatch& batch, uint32_t cluster_version)
    : caller_{.user = entry.caller().user(),
              .revision = entry.caller().revision(),
              .identity = entry.caller().identity(),
              .role = entry.caller().role(),
              .member = entry.caller().member()},
      judge_(access, caller_, StoreOfBatch(batch, cluster_version, &read_status_)) {}

}  // namespace keelson::server
