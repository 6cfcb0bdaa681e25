// Ties Keelson's extras to the content of etcd's buckets that they were written with. etcd keeps
// buckets that it does not know, so a later backup of it may have new content beside old extras.
#pragma once

#include <string>
#include <string_view>

#include "base/sha256.h"
#include "server/etcd/etcd_keys.h"

namespace keelson::server::etcd {

// The buckets that hold the state, in the order in which they are added to the digest.
inline constexpr const char* kContentBuckets[] = {kPairs, kLeases, kAuth, kUsers, kRoles, kMeta};

class ContentDigest {
 public:
  void Add(std::string_view bucket, std::string_view key, std::string_view value) {
    // The other records of this bucket describe the log, and every restore changes them.
    if (bucket == kMeta && key != kFinishedCompaction && key != kScheduledCompaction) return;
    for (const std::string_view part : {bucket, key, value}) {
      sha_.Add(BigEndian(part.size()));
      sha_.Add(part);
    }
  }
  // REQUIRES: called once, last.
  std::string Finish() { return sha_.Finish(); }

 private:
  Sha256 sha_;
};

}  // namespace keelson::server::etcd
