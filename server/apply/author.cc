#include "server/apply/author.h"

#include <string_view>

#include "absl/strings/str_cat.h"
#include "proto/keelson/entry.pb.h"
#include "server/apply/cluster_facts.h"
#include "server/znodes/acl.h"

namespace keelson::server {
namespace {

std::string EncodeAuthor(AuthorKind kind, std::string_view name) {
  return std::string(1, static_cast<char>(kind)).append(name.substr(0, kMaxAuthorBytes));
}

}  // namespace

std::string AuthorOf(const v1::LogEntry& entry, const ClusterFacts& facts) {
  if (!entry.has_caller() || entry.has_follow()) return {};
  if (entry.has_lease_expire()) return EncodeAuthor(AuthorKind::kLeaseExpiry, "");
  if (entry.has_zookeeper() && !entry.zookeeper().has_reap()) {
    const v1::ZooKeeperId* const id = zookeeper::FirstProvenId(entry.zookeeper().writes().id());
    if (id == nullptr) return {};
    return EncodeAuthor(AuthorKind::kUser,
                        std::string("zookeeper:").append(zookeeper::UserOf(*id)));
  }
  const v1::Caller& caller = entry.caller();
  if (caller.member()) {
    const uint64_t id = entry.id().member();
    const MemberFacts* const member = facts.FindMember(id);
    return EncodeAuthor(AuthorKind::kMember,
                        member != nullptr ? member->name : absl::StrCat(absl::Hex(id)));
  }
  if (!caller.user().empty()) return EncodeAuthor(AuthorKind::kUser, caller.user());
  const std::string& name = caller.identity().empty() ? caller.certificate() : caller.identity();
  return name.empty() ? std::string() : EncodeAuthor(AuthorKind::kCertificate, name);
}

}  // namespace keelson::server
