#include "server/v3/upgrade_service.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/keelson/entry.pb.h"
#include "proto/keelson/upgrade.pb.h"
#include "server/api/methods.h"
#include "server/node/node.h"

namespace keelson::server {
namespace {

v1::UpgradeStatusResponse UpgradeStatusOf(const Node& node) {
  const ClusterFacts& facts = node.facts();
  uint32_t newest = node.options().entry_version;
  for (const auto& [id, info] : node.configuration().members) {
    if (const MemberFacts* const known = facts.FindMember(id.value()))
      newest = std::max(newest, known->version);
  }
  v1::UpgradeStatusResponse status;
  status.set_cluster_version(facts.version());
  status.set_newest_version(newest);
  for (const auto& [id, info] : node.configuration().members) {
    const MemberFacts* const known = facts.FindMember(id.value());
    if (known == nullptr) {
      status.add_older_members(absl::StrCat(absl::Hex(id.value())));
      continue;
    }
    // This member may have returned to an older kvd, and not have published that yet.
    const bool self = id == node.identity().member;
    if ((self ? node.options().entry_version : known->version) < newest)
      status.add_older_members(known->name);
  }
  return status;
}

void FinalizeUpgrade(Node& node, const std::shared_ptr<Call>& call) {
  const v1::UpgradeStatusResponse status = UpgradeStatusOf(node);
  if (status.cluster_version() >= status.newest_version()) return Answer(*call, status);
  if (!status.older_members().empty()) {
    return Answer(*call, absl::FailedPreconditionError(absl::StrCat(
                             "keelson: the upgrade cannot be finalized before these members have "
                             "started with the new kvd: ",
                             absl::StrJoin(status.older_members(), ", "))));
  }
  v1::ClusterVersion raised;
  raised.set_version(status.newest_version());
  node.Write(WriteKind::kClusterVersion, raised.SerializeAsString(),
             [&node, call](const ApplyResult& result) {
               if (!result.status.ok()) return Answer(*call, result.status);
               Answer(*call, UpgradeStatusOf(node));
             });
}

}  // namespace

void AddUpgradeService(Node& node, Methods& methods) {
  methods.AddUnary<v1::UpgradeStatusRequest>(
      "/keelson.v1.Upgrade/Status", [&node](const std::shared_ptr<Call>& call,
                                            const v1::UpgradeStatusRequest&, std::string_view) {
        node.WhenReadable([&node, call](const absl::Status& status) {
          status.ok() ? Answer(*call, UpgradeStatusOf(node)) : Answer(*call, status);
        });
      });
  methods.AddUnary<v1::FinalizeUpgradeRequest>(
      "/keelson.v1.Upgrade/Finalize", [&node](const std::shared_ptr<Call>& call,
                                              const v1::FinalizeUpgradeRequest&, std::string_view) {
        node.WhenReadable([&node, call](const absl::Status& status) {
          status.ok() ? FinalizeUpgrade(node, call) : Answer(*call, status);
        });
      });
}

}  // namespace keelson::server
