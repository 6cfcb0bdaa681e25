#include "server/v3/follow_service.h"

#include <memory>

#include "proto/keelson/follow.pb.h"
#include "server/api/methods.h"
#include "server/api/write.h"
#include "server/apply/follow.h"
#include "server/node/node.h"

namespace keelson::server {
namespace {

void DescribeUsers(const AccessTable& access, v1::FollowUsers* all) {
  all->set_enabled(access.enabled());
  for (const auto& [name, known] : access.users()) {
    authpb::User& user = *all->add_users();
    user.set_name(name);
    user.set_password(known.password);
    user.mutable_options()->set_no_password(known.no_password);
    for (const std::string& role : known.roles) user.add_roles(role);
  }
  for (const auto& [name, permissions] : access.roles()) {
    authpb::Role& role = *all->add_roles();
    role.set_name(name);
    role.mutable_keypermission()->Add(permissions.begin(), permissions.end());
  }
}

v1::FollowStatus FollowStatusOf(Node& node, bool with_users) {
  v1::FollowStatus status;
  status.set_cluster_id(node.identity().cluster_id);
  status.set_revision(node.store().revision());
  status.set_compact_revision(node.store().compact_revision());
  *status.mutable_record() = node.facts().follow().record();
  status.set_time_ms(node.ClusterTimeMs());
  status.set_position(node.request_position());
  if (with_users) DescribeUsers(node.access(), status.mutable_users());
  return status;
}

void WriteFollowEntry(Node& node, const std::shared_ptr<Call>& call, const v1::FollowEntry& entry,
                      std::string_view bytes) {
  absl::Status refusal = CheckFollowEntry(entry);
  if (refusal.ok() && (entry.has_revisions() || entry.has_part()))
    refusal = CheckSpace(node, static_cast<int64_t>(bytes.size()));
  const auto answer = [call](const ApplyResult& result) {
    result.status.ok() ? Answer(*call, *result.response) : Answer(*call, result.status);
  };
  ProposeFor(node, call, WriteKind::kFollow, bytes, bytes, answer, refusal);
}

}  // namespace

void AddFollowService(Node& node, Methods& methods) {
  methods.AddUnary<v1::FollowStatusRequest>(
      "/keelson.v1.Follow/Status",
      [&node](const std::shared_ptr<Call>& call, const v1::FollowStatusRequest& request,
              std::string_view) {
        node.WhenReadable([&node, call, users = request.with_users()](const absl::Status& status) {
          status.ok() ? Answer(*call, FollowStatusOf(node, users)) : Answer(*call, status);
        });
      });
  methods.AddUnary<v1::FollowEntry>(
      "/keelson.v1.Follow/Write",
      [&node](const std::shared_ptr<Call>& call, const v1::FollowEntry& entry,
              std::string_view bytes) { WriteFollowEntry(node, call, entry, bytes); });
}

}  // namespace keelson::server
