// How etcd names things in its database.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "proto/etcd/buckets.h"
#include "storage/mvcc/types.h"

namespace keelson::server::etcd {

using namespace etcd_buckets;  // NOLINT(google-build-using-namespace): one list of names

// Keelson's own buckets, which etcd ignores, and the keys of the first.
inline constexpr char kExtras[] = "keelson";
inline constexpr char kExtraRecords[] = "keelsonMeta";
inline constexpr char kExtraStamps[] = "keelsonStamps";
inline constexpr char kExtrasDigest[] = "digest";
inline constexpr char kExtrasFormat[] = "format";
inline constexpr char kExtrasIndex[] = "index";
inline constexpr char kExtrasTerm[] = "term";
inline constexpr uint64_t kExtrasVersion = 1;

// Returns `pair` as a serialized mvccpb.KeyValue, and the size of that.
std::string ToRecord(const storage::KeyValueRef& pair);
uint64_t RecordBytes(const storage::KeyValueRef& pair);

// 8 bytes, big endian.
std::string BigEndian(uint64_t number);
// 0 if `bytes` are not 8.
uint64_t ReadBigEndian(std::string_view bytes);

struct RevisionKey {
  storage::Revision revision = {};
  bool deleted = false;
};
std::string ToKey(const RevisionKey& key);
// nullopt: it is none.
std::optional<RevisionKey> ReadRevisionKey(std::string_view bytes);

}  // namespace keelson::server::etcd
