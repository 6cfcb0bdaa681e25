#include "server/v3/secret_keys.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/hmac.h"
#include "base/sealed_text.h"
#include "base/view.h"

namespace keelson::server {
namespace {

// A name begins with the id of its key.
constexpr size_t kIdDigits = 8;

std::string Digits(const std::string& bytes, size_t count) {
  return absl::BytesToHexString(bytes).substr(0, count);
}

// The key that encrypts the key `id`, and nothing else.
std::string KeeperOf(const std::string& id, const std::string& by) {
  return HmacSha256(by, "key " + id);
}

}  // namespace

SecretKeys::SecretKeys(const ClusterSecret& secret, v1::StoredSecretKeys stored)
    : stored_(std::move(stored)) {
  for (size_t i = 0; i < secret.size(); ++i) {
    std::string key = secret.BytesFor(i, "applications");
    own_.push_back(Digits(HmacSha256(key, "id"), kIdDigits));
    keys_.emplace(own_.back(), std::move(key));
  }
  // Later ones open earlier ones.
  for (int i = stored_.keys_size(); i-- > 0;) {
    const v1::StoredSecretKey& one = stored_.keys(i);
    for (const v1::KeptSecretKey& kept : one.kept()) {
      const auto by = keys_.find(kept.by());
      if (by == keys_.end()) continue;
      auto key = OpenText(KeeperOf(one.id(), by->second), kept.key());
      if (key) keys_.emplace(one.id(), *std::move(key));
    }
  }
  current_ = own_.front();
  for (const v1::StoredSecretKey& one : stored_.keys()) {
    if (keys_.contains(one.id())) current_ = one.id();
  }
}

std::string SecretKeys::NameOf(std::string_view sha256) const {
  const std::string digest = HmacSha256(keys_.at(current_), absl::StrCat("name ", ToAbsl(sha256)));
  return current_ + Digits(digest, kNameDigits - kIdDigits);
}

std::optional<std::string> SecretKeys::KeyOf(std::string_view name) const {
  const auto key = keys_.find(std::string(name.substr(0, kIdDigits)));
  if (key == keys_.end() || name.size() != kNameDigits) return std::nullopt;
  return HmacSha256(key->second, absl::StrCat("content ", ToAbsl(name)));
}

bool SecretKeys::IsOwn(const std::string& id) const {
  return std::find(own_.begin(), own_.end(), id) != own_.end();
}

std::optional<v1::StoredSecretKeys> SecretKeys::Completed(const IsUsed& is_used) const {
  if (own_.size() < 2) return std::nullopt;
  v1::StoredSecretKeys next = stored_;
  const auto is_listed = [&next](const std::string& id) {
    return std::any_of(next.keys().begin(), next.keys().end(),
                       [&id](const auto& one) { return one.id() == id; });
  };
  bool changed = false;
  // The first one is in force. Of the others one that was used came before it; one that was not is
  // about to come, and must not be opened by the present one.
  for (size_t i = own_.size(); i-- > 0;) {
    if (is_listed(own_[i]) || (i > 0 && !is_used(own_[i]))) continue;
    next.add_keys()->set_id(own_[i]);
    changed = true;
  }
  int newest = next.keys_size() - 1;
  while (!IsOwn(next.keys(newest).id())) --newest;
  const std::string by = next.keys(newest).id();
  for (int i = 0; i < newest; ++i) {
    v1::StoredSecretKey& one = *next.mutable_keys(i);
    const auto known = keys_.find(one.id());
    const bool kept = std::any_of(one.kept().begin(), one.kept().end(),
                                  [&by](const auto& key) { return key.by() == by; });
    if (kept || known == keys_.end()) continue;
    v1::KeptSecretKey& key = *one.add_kept();
    key.set_by(by);
    key.set_key(SealText(KeeperOf(one.id(), keys_.at(by)), known->second));
    changed = true;
  }
  return changed ? std::optional(std::move(next)) : std::nullopt;
}

}  // namespace keelson::server
