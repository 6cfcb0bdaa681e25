// The author of a log entry, in the form that the store keeps with a revision: one byte for the
// kind, followed by the name. An anonymous client has no bytes at all.
#pragma once

#include <cstddef>
#include <string>

namespace keelson::v1 {
class LogEntry;
}

namespace keelson::server {

class ClusterFacts;

// The values are stored, and are those of keelson.v1.Author.Kind.
enum class AuthorKind : char {
  kUser = 1,
  kCertificate = 2,
  kLeaseExpiry = 3,
  kMember = 4,
};

// Longer names are cut, because stamps do not count against the quota.
inline constexpr size_t kMaxAuthorBytes = 128;

std::string AuthorOf(const v1::LogEntry& entry, const ClusterFacts& facts);

}  // namespace keelson::server
