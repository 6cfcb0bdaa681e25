#include "server/znodes/acl.h"

#include <algorithm>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "base/ip_address.h"
#include "base/sha1.h"
#include "base/view.h"
#include "server/znodes/protocol.h"

namespace keelson::server::zookeeper {
namespace {

constexpr AclEntry kOpenEntry{kMayAll, "world", "anyone"};
constexpr size_t kEntryOverhead = 12;

struct Network {
  std::string address;  // 4 or 16 bytes
  size_t bits = 0;
};

// Reads "ADDRESS" or "ADDRESS/BITS".
std::optional<Network> ParseNetwork(std::string_view text) {
  const size_t slash = text.find('/');
  std::optional<std::string> address = BytesOfIpAddress(std::string(text.substr(0, slash)));
  if (!address) return std::nullopt;
  size_t bits = address->size() * 8;
  if (slash != text.npos && !absl::SimpleAtoi(ToAbsl(text.substr(slash + 1)), &bits)) {
    return std::nullopt;
  }
  if (bits > address->size() * 8) return std::nullopt;
  return Network{*std::move(address), bits};
}

bool IsInNetwork(std::string_view address_text, std::string_view network_text) {
  const std::optional<Network> host = ParseNetwork(address_text);
  const std::optional<Network> network = ParseNetwork(network_text);
  if (!host || !network || host->address.size() != network->address.size()) return false;
  for (size_t bit = 0; bit < network->bits; ++bit) {
    if ((host->address[bit / 8] ^ network->address[bit / 8]) & 0x80 >> bit % 8) return false;
  }
  return true;
}

bool IsProven(const v1::ZooKeeperId& id) {
  return id.scheme() != "ip" && id.scheme() != kSuperScheme;
}

bool IsValidId(std::string_view scheme, std::string_view id) {
  if (scheme == "world") return id == "anyone";
  if (scheme == "ip") return ParseNetwork(id).has_value();
  if (scheme == "sasl") return !id.empty();
  if (scheme == "x509") return id.find('=') != id.npos;
  // A digest has two parts. Like Java's split, this ignores empty parts at the end.
  id = id.substr(0, id.find_last_not_of(':') + 1);
  return scheme == "digest" && std::count(id.begin(), id.end(), ':') == 1;
}

bool Matches(const v1::ZooKeeperAcl& entry, const v1::ZooKeeperId& id) {
  if (entry.scheme() != id.scheme()) return false;
  return id.scheme() == "ip" ? IsInNetwork(id.id(), entry.id()) : id.id() == entry.id();
}

bool IsOpen(const std::vector<AclEntry>& entries) {
  return entries.size() == 1 && entries[0] == kOpenEntry;
}

}  // namespace

std::vector<AclEntry> ReadAcl(JuteReader& in) {
  std::vector<AclEntry> entries(in.Count(kEntryOverhead));
  for (AclEntry& entry : entries) entry = {in.Int(), in.String(), in.String()};
  return entries;
}

void WriteAcl(const Acl& acl, JuteWriter& out) {
  out.Int(std::max(acl.size(), 1));
  if (acl.empty()) out.Int(kOpenEntry.permissions).String(kOpenEntry.scheme).String(kOpenEntry.id);
  for (const auto& entry : acl)
    out.Int(entry.permissions()).String(entry.scheme()).String(entry.id());
}

Acl ToAcl(const std::vector<AclEntry>& entries) {
  Acl acl;
  if (IsOpen(entries)) return acl;
  for (const AclEntry& entry : entries) {
    v1::ZooKeeperAcl& added = *acl.Add();
    added.set_permissions(entry.permissions);
    added.set_scheme(std::string(entry.scheme));
    added.set_id(std::string(entry.id));
  }
  return acl;
}

std::optional<Acl> ResolveAcl(const std::vector<AclEntry>& entries, const Ids& ids) {
  if (IsOpen(entries)) return Acl();
  std::set<AclEntry> seen;
  std::vector<AclEntry> resolved;
  size_t bytes = 0;
  const auto add = [&](const AclEntry& entry) {
    resolved.push_back(entry);
    bytes += kEntryOverhead + entry.scheme.size() + entry.id.size();
  };
  for (const AclEntry& entry : entries) {
    if (!seen.insert(entry).second) continue;
    const size_t before = resolved.size();
    if (IsValidId(entry.scheme, entry.id)) add(entry);
    for (const v1::ZooKeeperId& id : ids) {
      if (entry.scheme == "auth" && IsProven(id)) add({entry.permissions, id.scheme(), id.id()});
    }
    if (resolved.size() == before || bytes > kMaxAclBytes) return std::nullopt;
  }
  return resolved.empty() ? std::nullopt : std::optional(ToAcl(resolved));
}

bool IsAllowed(const Acl& acl, int32_t permissions, const Ids& ids) {
  if (acl.empty()) return true;
  for (const v1::ZooKeeperAcl& entry : acl) {
    if ((entry.permissions() & permissions) == 0) continue;
    if (entry.scheme() == "world") return true;
    const auto matches = [&entry](const v1::ZooKeeperId& id) { return Matches(entry, id); };
    if (std::any_of(ids.begin(), ids.end(), matches)) return true;
  }
  return std::any_of(ids.begin(), ids.end(), [](auto& id) { return id.scheme() == kSuperScheme; });
}

std::string DigestIdOf(std::string_view credentials) {
  const std::string user(credentials.substr(0, credentials.find(':')));
  return user + ":" + absl::Base64Escape(Sha1(credentials));
}

std::string_view UserOf(const v1::ZooKeeperId& id) {
  const std::string_view text = id.id();
  return id.scheme() == "digest" ? text.substr(0, text.find(':')) : text;
}

const v1::ZooKeeperId* FirstProvenId(const Ids& ids) {
  const auto found = std::find_if(ids.begin(), ids.end(), IsProven);
  return found == ids.end() ? nullptr : &*found;
}

}  // namespace keelson::server::zookeeper
