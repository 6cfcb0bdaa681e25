#include "server/apply/entry_judge.h"

#include "proto/keelson/entry.pb.h"
#include "storage/mvcc/apply_batch.h"

namespace keelson::server {
namespace {

StoreToJudgeBy StoreOfBatch(storage::ApplyBatch& batch, uint32_t cluster_version) {
  const auto next_lease_key = [&batch](int64_t lease, std::string_view from) {
    return batch.NextLeaseKey(lease, from);
  };
  const auto get = [&batch](std::string_view key) -> absl::StatusOr<std::optional<std::string>> {
    const auto found = batch.Get(key);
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
      judge_(access, caller_, StoreOfBatch(batch, cluster_version)) {}

}  // namespace keelson::server
