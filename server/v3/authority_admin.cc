// What admins ask of the cluster's own certificate authority.
#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "server/api/methods.h"
#include "server/node/node.h"
#include "server/v3/authority_service.h"

namespace keelson::server {
namespace {

// What clocks may differ by, and a request be under way.
constexpr int64_t kSlackSeconds = 300;

// A token from before the first entry of `latest` is invalid.
void RecordRevocation(const v1::JoinedIdentity& identity, std::vector<std::string>& latest) {
  constexpr size_t kMaxRevocations = 1000;
  const std::string& role = identity.role();
  if (role == kAdminRole) return latest.clear();
  if (latest.size() >= kMaxRevocations) latest.erase(latest.begin());
  latest.push_back(role == kUserRole ? absl::StrCat(role, ":", identity.name()) : role);
}

// Adds a method for admins.
template <typename Request>
void AddForAdmins(Methods& methods, std::string_view path,
                  std::function<void(std::shared_ptr<Call>, const Request&)> handler) {
  methods.AddUnary<Request>(
      path, [handler = std::move(handler)](std::shared_ptr<Call> call, const Request& request,
                                           std::string_view) {
        const auto& certificate = call->context().certificate;
        if (certificate == nullptr || certificate->role != kAdminRole) {
          return Answer(*call, absl::PermissionDeniedError(
                                   "keelson: only an admin of the cluster may do this, over TLS; "
                                   "run `kvctl login` with an admin's token"));
        }
        handler(std::move(call), request);
      });
}

}  // namespace

void AuthorityService::AddAdminMethods(Methods& methods) {
  AddForAdmins<v1::CreateTokenRequest>(
      methods, "/keelson.v1.Authority/CreateToken",
      [this](const CallPtr& call, const auto& request) { CreateToken(call, request); });
  AddForAdmins<v1::ListIdentitiesRequest>(methods, "/keelson.v1.Authority/ListIdentities",
                                          [this](const CallPtr& call, const auto&) { List(call); });
  AddForAdmins<v1::RevokeRequest>(
      methods, "/keelson.v1.Authority/Revoke",
      [this](const CallPtr& call, const auto& request) { Revoke(call, request.name()); });
  AddForAdmins<v1::RotateRequest>(methods, "/keelson.v1.Authority/Rotate",
                                  [this](const CallPtr& call, const auto& request) {
                                    Rotate(call, request.distrust_former());
                                  });
}

void AuthorityService::CreateToken(const CallPtr& call, const v1::CreateTokenRequest& request) {
  constexpr int64_t kYear = 366 * 24 * 3600;
  if (const auto status = CheckRole(request.role()); !status.ok()) return Answer(*call, status);
  if (request.ttl_seconds() < 1 || request.ttl_seconds() > kYear) {
    return Answer(*call,
                  absl::InvalidArgumentError(
                      "keelson: the lifetime of a token must be between a second and a year"));
  }
  // A revocation that this member has not heard of would end it.
  WhenCurrent(call, [this, call, request] {
    v1::CreateTokenResponse response;
    response.set_expires(authority_.Now() + request.ttl_seconds());
    response.set_token(authority_.MakeToken(request.role(), response.expires()));
    Answer(*call, response);
  });
}

void AuthorityService::List(const CallPtr& call) {
  WhenCurrent(call, [this, call] {
    v1::ListIdentitiesResponse response;
    auto identities = state_->List(*node_.View());
    if (!identities.ok()) return Answer(*call, identities.status());
    for (auto& one : *identities) *response.add_identities() = std::move(one);
    Answer(*call, response);
  });
}

int64_t AuthorityService::LastEnd() const {
  return authority_.Now() + kSlackSeconds +
         std::max(state_->keys().longest_seconds, authority_.valid_seconds());
}

void AuthorityService::Revoke(const CallPtr& call, const std::string& name) {
  const auto make = [this, call, name]() -> std::optional<etcdserverpb::TxnRequest> {
    const auto known = state_->Find(*node_.View(), name);
    if (!known.ok() || !*known) {
      Answer(*call, known.ok()
                        ? absl::NotFoundError(absl::StrCat("keelson: no user or host called \"",
                                                           absl::CHexEscape(name), "\" has joined"))
                        : known.status());
      return std::nullopt;
    }
    ClusterAuthority::Keys keys = state_->keys();
    ++keys.revocations;
    RecordRevocation((*known)->identity, keys.latest_revocations);
    etcdserverpb::TxnRequest transaction;
    AuthorityState::Expect(name, (*known)->mod_revision, &transaction);
    state_->Replace(keys, &transaction);
    state_->Revoke((*known)->identity, LastEnd(), authority_.Now(), &transaction);
    AuthorityState::Forget(name, &transaction);
    return transaction;
  };
  WhenCurrent(call, [this, call, make] {
    Change(call, make, [call] { Answer(*call, v1::RevokeResponse()); });
  });
}

void AuthorityService::Rotate(const CallPtr& call, bool distrust_former) {
  const auto make = [this, distrust_former] {
    ClusterAuthority::Keys keys = state_->keys();
    std::erase_if(keys.former,
                  [now = authority_.Now()](const auto& one) { return one.until < now; });
    keys.former.push_back({keys.generation, LastEnd()});
    if (distrust_former) {
      for (auto& one : keys.former) one.distrusted = true;
    }
    ++keys.generation;
    etcdserverpb::TxnRequest transaction;
    state_->Replace(keys, &transaction);
    return std::optional(transaction);
  };
  WhenCurrent(call, [this, call, make] {
    Change(call, make, [this, call] {
      v1::RotateResponse response;
      response.set_generation(state_->keys().generation);
      Answer(*call, response);
    });
  });
}

}  // namespace keelson::server
