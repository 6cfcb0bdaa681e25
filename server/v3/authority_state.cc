#include "server/v3/authority_state.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/json_value.h"
#include "base/sha256.h"
#include "base/view.h"
#include "server/apply/authority_keys.h"
#include "server/v3/stored_json.h"

namespace keelson::server {
namespace {

// Old and new versions of Abseil have no common function for this that is not deprecated.
std::string DigestFromHex(const std::string& hex) {
  std::string digest;
  for (size_t at = 0; at + 1 < hex.size(); at += 2) {
    unsigned char byte = 0;
    std::from_chars(hex.data() + at, hex.data() + at + 2, byte, 16);
    digest.push_back(static_cast<char>(byte));
  }
  return digest;
}

std::string IdentityKey(const std::string& name) {
  return absl::StrCat(ToAbsl(kIdentityKeys), name);
}

std::string RevocationsKey() { return absl::StrCat(ToAbsl(kAuthorityKey), "/revocations"); }

// An older member revokes without updating the record. Its revocation thus ends all tokens.
std::vector<std::string> LatestRevocationsIn(std::string_view record, uint32_t revocations) {
  const auto json = ParseJson(record);
  if (!json.ok() || json->IntOf("revocations") != int64_t{revocations}) return {};
  return json->TextsOf("latest");
}

void Delete(const std::string& key, etcdserverpb::TxnRequest* transaction) {
  transaction->add_success()->mutable_request_delete_range()->set_key(key);
}

// All pairs below `prefix`. There are as many as the cluster has hosts and people.
absl::StatusOr<std::vector<storage::KeyValuePtr>> All(const storage::ReadView& view,
                                                      std::string_view prefix) {
  std::vector<storage::KeyValuePtr> pairs;
  const auto cursor = view.Range(storage::KeyRange::Prefix(prefix));
  if (!cursor.ok()) return cursor.status();
  while (!(*cursor)->done()) {
    if (auto status = (*cursor)->Next({}, &pairs); !status.ok()) return status;
  }
  return pairs;
}

}  // namespace

int64_t AuthorityState::RevisionIn(const storage::ReadView& view) {
  const auto stored = view.Get(kAuthorityKey);
  return stored.ok() && *stored != nullptr ? (*stored)->mod_revision : 0;
}

void AuthorityState::Load(const storage::ReadView& view) {
  const auto stored = view.Get(kAuthorityKey);
  const auto all_revoked = All(view, kRevokedKeys);
  const auto latest = view.Get(RevocationsKey());
  if (!stored.ok() || !all_revoked.ok() || !latest.ok()) return;
  loaded_ = true;
  revision_ = *stored != nullptr ? (*stored)->mod_revision : 0;
  v1::AuthorityKeys keys;
  if (*stored != nullptr && ReadStored(codec_, (*stored)->value, &keys)) {
    keys_.generation = std::max<uint32_t>(keys.generation(), 1);
    keys_.revocations = keys.revocations();
    if (*latest != nullptr) {
      keys_.latest_revocations = LatestRevocationsIn((*latest)->value, keys.revocations());
    }
    keys_.longest_seconds = keys.longest_seconds();
    for (const auto& former : keys.former()) {
      keys_.former.push_back({former.generation(), former.until(), former.distrusted()});
    }
  }
  for (const auto& pair : *all_revoked) {
    v1::RevokedKey revoked;
    if (!ReadStored(codec_, pair->value, &revoked)) continue;
    const std::string key(pair->key.substr(kRevokedKeys.size()));
    if (key.size() == 2 * Sha256::kDigestBytes) revoked_.insert(DigestFromHex(key));
    revoked_until_.emplace_back(pair->key, revoked.until());
  }
}

absl::StatusOr<std::optional<StoredIdentity>> AuthorityState::Find(const storage::ReadView& view,
                                                                   const std::string& name) const {
  const auto stored = view.Get(IdentityKey(name));
  if (!stored.ok()) return stored.status();
  if (*stored == nullptr) return std::nullopt;
  StoredIdentity found;
  found.mod_revision = (*stored)->mod_revision;
  ReadStored(codec_, (*stored)->value, &found.identity);
  return found;
}

absl::StatusOr<std::vector<v1::JoinedIdentity>> AuthorityState::List(
    const storage::ReadView& view) const {
  const auto pairs = All(view, kIdentityKeys);
  if (!pairs.ok()) return pairs.status();
  std::vector<v1::JoinedIdentity> identities;
  for (const auto& pair : *pairs) {
    if (!ReadStored(codec_, pair->value, &identities.emplace_back())) identities.pop_back();
  }
  return identities;
}

void AuthorityState::Store(const v1::JoinedIdentity& identity,
                           etcdserverpb::TxnRequest* transaction) const {
  PutStored(codec_, IdentityKey(identity.name()), identity, transaction);
}

void AuthorityState::Revoke(const v1::JoinedIdentity& identity, int64_t until, int64_t now,
                            etcdserverpb::TxnRequest* transaction) const {
  constexpr size_t kMostForgotten = 50;
  std::set<std::string> own = {absl::StrCat(ToAbsl(kRevokedKeys), identity.key())};
  for (const std::string& key : identity.earlier_keys()) {
    own.insert(absl::StrCat(ToAbsl(kRevokedKeys), key));
  }
  v1::RevokedKey revoked;
  revoked.set_name(identity.name());
  // A machine that returns long after its certificate has expired must still learn of this.
  constexpr int64_t kYearInSeconds = int64_t{365} * 24 * 3600;
  const bool is_host = identity.role() == kHostRole || identity.role() == kManagerRole;
  revoked.set_until(is_host ? until + kYearInSeconds : until);
  for (const std::string& key : own) PutStored(codec_, key, revoked, transaction);
  size_t forgotten = 0;
  for (const auto& [key, end] : revoked_until_) {
    if (end < now && !own.contains(key) && forgotten++ < kMostForgotten) Delete(key, transaction);
  }
}

void AuthorityState::Forget(const std::string& name, etcdserverpb::TxnRequest* transaction) {
  Delete(IdentityKey(name), transaction);
}

void AuthorityState::Expect(const std::string& name, int64_t mod_revision,
                            etcdserverpb::TxnRequest* transaction) {
  ExpectStored(IdentityKey(name), mod_revision, transaction);
}

void AuthorityState::Replace(const ClusterAuthority::Keys& keys,
                             etcdserverpb::TxnRequest* transaction) const {
  ExpectStored(std::string(kAuthorityKey), revision_, transaction);
  v1::AuthorityKeys stored;
  stored.set_generation(keys.generation);
  stored.set_revocations(keys.revocations);
  stored.set_longest_seconds(keys.longest_seconds);
  for (const auto& [generation, until, distrusted] : keys.former) {
    auto* const former = stored.add_former();
    former->set_generation(generation);
    former->set_until(until);
    former->set_distrusted(distrusted);
  }
  PutStored(codec_, std::string(kAuthorityKey), stored, transaction);
  if (keys.revocations == keys_.revocations) return;
  auto* const put = transaction->add_success()->mutable_request_put();
  put->set_key(RevocationsKey());
  put->set_value(
      ToJson(JsonValue::Object({{"revocations", JsonValue::Int(keys.revocations)},
                                {"latest", JsonValue::Texts(keys.latest_revocations)}})));
}

}  // namespace keelson::server
