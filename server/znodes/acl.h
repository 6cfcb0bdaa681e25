// ZooKeeper's access control lists, with the schemes world, auth, digest, ip, x509 and sasl.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "proto/keelson/zookeeper.pb.h"
#include "server/znodes/jute.h"

namespace keelson::server::zookeeper {

using Ids = google::protobuf::RepeatedPtrField<v1::ZooKeeperId>;
// As stored: the empty list allows everything.
using Acl = google::protobuf::RepeatedPtrField<v1::ZooKeeperAcl>;

// An id of this scheme passes every check.
inline constexpr char kSuperScheme[] = "super";
// Each new child rewrites its parent's record, so an ACL must stay small.
inline constexpr size_t kMaxAclBytes = 16 << 10;

// An entry of an ACL as it was read. It points into the bytes of the reader.
struct AclEntry {
  int32_t permissions = 0;
  std::string_view scheme;
  std::string_view id;
  auto operator<=>(const AclEntry&) const = default;
};
std::vector<AclEntry> ReadAcl(JuteReader& in);
void WriteAcl(const Acl& acl, JuteWriter& out);

// Returns the stored form of `entries`, without checking them.
Acl ToAcl(const std::vector<AclEntry>& entries);

// Checks `entries`, drops duplicates, and replaces the scheme `auth` by the caller's proven ids.
// Returns nothing for an invalid ACL.
std::optional<Acl> ResolveAcl(const std::vector<AclEntry>& entries, const Ids& ids);

// Whether `ids` have at least one of `permissions`.
bool IsAllowed(const Acl& acl, int32_t permissions, const Ids& ids);

// Returns the id that "user:password" proves.
std::string DigestIdOf(std::string_view credentials);

// The user's name for a digest, and the id itself for other schemes.
std::string_view UserOf(const v1::ZooKeeperId& id);
// Returns the first id that needed a proof, or null.
const v1::ZooKeeperId* FirstProvenId(const Ids& ids);

}  // namespace keelson::server::zookeeper
