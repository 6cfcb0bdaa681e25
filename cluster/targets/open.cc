#include "cluster/targets/open.h"

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "cluster/targets/definition.h"
#include "cluster/targets/probe.h"
#include "cluster/targets/records.h"

namespace keelson::targets {
namespace {

// Without `app`, opens the repository of the cluster.
absl::StatusOr<restic::Access> OpenTarget(const client::Kv& kv, const std::string& name,
                                          const std::optional<std::string>& app) {
  KEELSON_TRY_VALUE(record, GetRecord<model::BackupTarget>(kv, {name}));
  const std::optional<model::BackupTarget>& target = record;
  if (!target) return NoSuchTarget(name);
  KEELSON_TRY(CheckMarker(*target));
  KEELSON_TRY_VALUE(definition, Unseal(kv, *target, app ? Reader::kHost : Reader::kManager));
  auto access = app ? definition.OfApplication(*app) : definition.OfCluster();
  if (access.ok()) access->append_only = target->append_only;
  return access;
}

}  // namespace

absl::Status NoSuchTarget(const std::string& target) {
  return absl::NotFoundError(absl::StrCat("there is no backup target ", target,
                                          "; `kvctl backup-target ls` lists the targets"));
}

absl::StatusOr<restic::Access> OpenApplicationRepository(const client::Kv& kv,
                                                         const std::string& target,
                                                         const std::string& app) {
  return OpenTarget(kv, target, app);
}

absl::StatusOr<restic::Access> OpenClusterRepository(const client::Kv& kv,
                                                     const std::string& target) {
  return OpenTarget(kv, target, std::nullopt);
}

}  // namespace keelson::targets
