#include "cluster/targets/open.h"

#include "absl/strings/str_cat.h"
#include "cluster/targets/definition.h"
#include "cluster/targets/probe.h"
#include "cluster/targets/records.h"

namespace keelson::targets {
namespace {

absl::StatusOr<Definition> OpenTarget(const client::Kv& kv, const std::string& name,
                                      Reader reader) {
  const auto record = GetRecord<model::BackupTarget>(kv, {name});
  if (!record.ok()) return record.status();
  const std::optional<model::BackupTarget>& target = *record;
  if (!target) return NoSuchTarget(name);
  if (absl::Status shared = CheckMarker(*target); !shared.ok()) return shared;
  return Unseal(kv, *target, reader);
}

}  // namespace

absl::Status NoSuchTarget(const std::string& target) {
  return absl::NotFoundError(absl::StrCat("there is no backup target ", target,
                                          "; `kvctl backup-target ls` lists the targets"));
}

absl::StatusOr<restic::Access> OpenApplicationRepository(const client::Kv& kv,
                                                         const std::string& target,
                                                         const std::string& app) {
  const auto definition = OpenTarget(kv, target, Reader::kHost);
  return definition.ok() ? definition->OfApplication(app) : definition.status();
}

absl::StatusOr<restic::Access> OpenClusterRepository(const client::Kv& kv,
                                                     const std::string& target) {
  const auto definition = OpenTarget(kv, target, Reader::kManager);
  return definition.ok() ? definition->OfCluster() : definition.status();
}

}  // namespace keelson::targets
