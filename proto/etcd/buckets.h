// The buckets of etcd's database, and the keys of `meta` and `auth`.
#pragma once

namespace keelson::etcd_buckets {

inline constexpr char kPairs[] = "key";
inline constexpr char kLeases[] = "lease";
inline constexpr char kMeta[] = "meta";
inline constexpr char kAuth[] = "auth";
inline constexpr char kUsers[] = "authUsers";
inline constexpr char kRoles[] = "authRoles";

inline constexpr char kFinishedCompaction[] = "finishedCompactRev";
inline constexpr char kScheduledCompaction[] = "scheduledCompactRev";
inline constexpr char kAuthEnabled[] = "authEnabled";
inline constexpr char kAuthRevision[] = "authRevision";

}  // namespace keelson::etcd_buckets
