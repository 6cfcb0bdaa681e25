#include "server/access/caller_desk.h"

#include <iterator>
#include <utility>

#include "absl/strings/numbers.h"
#include "base/view.h"
#include "server/access/auth_errors.h"
#include "server/call/call.h"

namespace keelson::server {
namespace {

constexpr std::string_view kBearer = "Bearer ";
// Of who has joined the cluster as one of Auth's users.
constexpr std::string_view kPersonRole = "user";

std::optional<std::string_view> TokenOf(const CallContext& context) {
  auto token = context.Find("token");
  if (!token) token = context.Find("authorization");  // of the JSON gateway
  if (token && token->starts_with(kBearer)) token->remove_prefix(kBearer.size());
  return token;
}

}  // namespace

absl::StatusOr<Caller> CallerDesk::Recognise(const CallContext& context) {
  const AccessTable& table = member_.table();
  if (!table.enabled()) {
    const CallerCertificate* const shown = context.certificate.get();
    if (shown == nullptr) return Caller{};
    return Caller{.certificate = shown->name.empty() ? shown->common_name : shown->name};
  }
  if (const auto token = TokenOf(context)) return OfToken(*token);
  if (context.certificate == nullptr) return Caller{};
  const CallerCertificate& certificate = *context.certificate;
  if (options_.by_identity && certificate.role == kPersonRole) {
    return Caller{.user = certificate.name, .revision = table.revision()};
  }
  if (options_.by_identity && !certificate.role.empty()) {
    return Caller{.identity = certificate.name, .role = certificate.role};
  }
  if (!options_.by_common_name) return Caller{};
  return Caller{.user = certificate.common_name, .revision = table.revision()};
}

absl::StatusOr<Caller> CallerDesk::OfToken(std::string_view token) {
  const AccessTable& table = member_.table();
  if (options_.signed_tokens != nullptr) {
    const auto claims = options_.signed_tokens->Verify(token);
    if (!claims) return errors::InvalidAuthToken();
    if (claims->revision < table.revision()) return errors::AuthRevisionOld();
    return Caller{.user = claims->user, .revision = claims->revision};
  }
  Expire();
  const auto found = tokens_.find(ToAbsl(token));
  if (found == tokens_.end()) return errors::InvalidAuthToken();
  const Login& login = found->second->login;
  const AccessTable::User* const user = table.FindUser(login.user);
  // It ends with the password that it was given for, and when authentication is switched off.
  const bool ended =
      user == nullptr || user->since > login.revision || table.enabled_at() > login.revision;
  if (ended) {
    by_use_.erase(found->second);
    tokens_.erase(found);
    return errors::InvalidAuthToken();
  }
  found->second->used = member_.now();
  by_use_.splice(by_use_.end(), by_use_, found->second);
  return Caller{.user = login.user, .revision = login.revision};
}

bool CallerDesk::IsAhead(const CallContext& context) const {
  const auto token = TokenOf(context);
  if (!token || options_.signed_tokens != nullptr || !member_.table().enabled()) return false;
  uint64_t index = 0;
  return absl::SimpleAtoi(ToAbsl(token->substr(token->rfind('.') + 1)), &index) &&
         index > member_.applied();
}

void CallerDesk::OnLogin(Login login) {
  Expire();
  by_use_.push_back({std::move(login), member_.now()});
  tokens_[by_use_.back().login.token] = std::prev(by_use_.end());
}

void CallerDesk::Expire() {
  const Instant now = member_.now();
  while (!by_use_.empty() &&
         (now - by_use_.front().used > options_.token_ttl || by_use_.size() > kMostTokens)) {
    tokens_.erase(by_use_.front().login.token);
    by_use_.pop_front();
  }
}

}  // namespace keelson::server
