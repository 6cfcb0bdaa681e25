#include "server/access/cluster_rules.h"

#include <algorithm>

namespace keelson::server {
namespace {

using cluster_keys::HostReaders;
using cluster_keys::HostWriters;
using storage::KeyRange;

constexpr std::string_view kManager = "manager";
constexpr std::string_view kFiles = cluster_keys::kFiles;

bool IsHexDigit(char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); }

}  // namespace

HostKeys KeysOfHost(const std::string& name, const std::string& role, bool places,
                    uint32_t version) {
  HostKeys keys;
  if (role == kManager) keys.reads.Add(KeyRange::Prefix(cluster_keys::kRoot));
  for (const cluster_keys::Row& row : cluster_keys::kTable) {
    if (row.since > version) continue;
    const auto own = [&] { return KeyRange::Prefix(std::string(row.prefix) + name + "/"); };
    if (role != kManager) {
      if (row.readers == HostReaders::kAllHosts) keys.reads.Add(KeyRange::Prefix(row.prefix));
      if (row.readers == HostReaders::kOwnHost) keys.reads.Add(own());
    }
    if (row.writers == HostWriters::kOwnHost) keys.writes.Add(own());
    if (row.writers == HostWriters::kSchedulerLeader && places) {
      keys.writes.Add(KeyRange::Prefix(row.prefix));
    }
  }
  return keys;
}

bool IsClaimOfHosts(std::string_view key, std::string_view role, uint32_t version) {
  for (const cluster_keys::Row& row : cluster_keys::kTable) {
    if (row.since > version) continue;
    if (row.writers == HostWriters::kHostClaim && key.starts_with(row.prefix)) return true;
    if (row.writers == HostWriters::kManagerClaim && key == row.prefix) return role == kManager;
  }
  return false;
}

KeySet ClaimsOfHosts(uint32_t version) {
  KeySet claims;
  for (const cluster_keys::Row& row : cluster_keys::kTable) {
    if (row.since > version) continue;
    if (row.writers == HostWriters::kHostClaim) claims.Add(KeyRange::Prefix(row.prefix));
    if (row.writers == HostWriters::kManagerClaim) claims.Add(KeyRange::Single(row.prefix));
  }
  return claims;
}

bool IsOutputOfHost(std::string_view key, const std::string& host, uint32_t version) {
  for (const cluster_keys::Row& row : cluster_keys::kTable) {
    if (row.since > version || row.writers != HostWriters::kOwnOutputs ||
        !key.starts_with(row.prefix))
      continue;
    const size_t slash = key.find('/', row.prefix.size());
    return slash != std::string_view::npos &&
           key.substr(slash).starts_with("/outputs/" + host + "/");
  }
  return false;
}

bool IsOneFile(const KeyRange& range) {
  constexpr size_t kDigits = 64;
  const std::string_view begin = range.begin;
  if (!begin.starts_with(kFiles) || begin.size() <= kFiles.size() + kDigits) return false;
  const std::string_view digest = begin.substr(kFiles.size(), kDigits);
  if (begin[kFiles.size() + kDigits] != '/') return false;
  if (!std::all_of(digest.begin(), digest.end(), IsHexDigit)) return false;
  const KeyRange file = KeyRange::Prefix(begin.substr(0, kFiles.size() + kDigits + 1));
  return range.end && *range.end <= *file.end;
}

}  // namespace keelson::server
