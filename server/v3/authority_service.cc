#include "server/v3/authority_service.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/sha256.h"
#include "proto/keelson/cluster_keys.h"
#include "proto/keelson/revocation.h"
#include "server/api/methods.h"
#include "server/apply/errors.h"
#include "server/node/node.h"
#include "server/tls/certificate.h"
#include "server/tls/pem.h"

namespace keelson::server {
namespace {

absl::Status NoLongerKnown(const std::string& name) {
  return absl::UnauthenticatedError(
      absl::StrCat("keelson: no user or host called ", name,
                   " has joined with this key, or it was revoked; join again with a new token"));
}

absl::Status RevokedKeyError(const std::string& name, const char* advice) {
  return absl::UnauthenticatedError(absl::StrCat("keelson: ", RevocationText(name), "; ", advice));
}

// Who joins as `name` by a token for `role`.
absl::StatusOr<v1::JoinedIdentity> IdentityFor(const std::string& role, const std::string& name) {
  v1::JoinedIdentity identity;
  absl::string_view user = role;
  if (absl::ConsumePrefix(&user, absl::StrCat(kUserRole, ":"))) {
    if (!absl::EqualsIgnoreCase(user, name)) {
      return absl::PermissionDeniedError(
          absl::StrCat("keelson: this token is for the user ", user, " alone: --name ", user));
    }
    identity.set_name(std::string(user));
    identity.set_role(kUserRole);
    return identity;
  }
  // Hosts' names have no case.
  identity.set_name(absl::AsciiStrToLower(name));
  identity.set_role(role);
  if (auto status = CheckIdentityName(identity.name()); !status.ok()) return status;
  return identity;
}

std::string DigestOfToken(const std::string& token) {
  Sha256 hash;
  hash.Add(std::string(absl::StripAsciiWhitespace(token)));
  return absl::BytesToHexString(hash.Finish());
}

bool HasKey(const v1::JoinedIdentity& identity, const std::string& key) {
  return identity.key() == key || absl::c_linear_search(identity.earlier_keys(), key);
}

// A second machine with the name of a host would revoke it, which stops all of its containers.
absl::Status RefuseRunningHost(const storage::ReadView& view, const v1::JoinedIdentity& identity) {
  if (identity.role() != kHostRole && identity.role() != kManagerRole) return absl::OkStatus();
  const auto live = view.Get(absl::StrCat(cluster_keys::kHosts, identity.name(), "/live"));
  if (!live.ok() || *live == nullptr) return live.status();
  return absl::AlreadyExistsError(
      absl::StrCat("keelson: the host ", identity.name(),
                   " is running on another machine; choose another "
                   "--name, or stop its agent, or run `kvctl identity revoke ",
                   identity.name(), "`"));
}

// Logins with one token, such as those of parallel CI jobs, share an identity. A login with another
// token replaces them all. Adds the keys of `former` that stay valid to `next`, and returns the
// others, if there are any.
std::optional<v1::JoinedIdentity> InheritKeys(v1::JoinedIdentity former, v1::JoinedIdentity* next) {
  constexpr size_t kMaxEarlierKeys = 63;
  std::vector<std::string> keys(former.earlier_keys().begin(), former.earlier_keys().end());
  keys.push_back(former.key());
  std::erase(keys, next->key());
  const bool shared = !next->token().empty() && next->token() == former.token();
  const size_t ended = keys.size() - (shared ? std::min(keys.size(), kMaxEarlierKeys) : 0);
  for (size_t i = ended; i < keys.size(); ++i) next->add_earlier_keys(keys[i]);
  if (ended == 0) return std::nullopt;
  former.set_key(keys[0]);
  former.clear_earlier_keys();
  for (size_t i = 1; i < ended; ++i) former.add_earlier_keys(keys[i]);
  return former;
}

}  // namespace

AuthorityService::AuthorityService(Node& node, ClusterAuthority& authority, Options options)
    : node_(node), authority_(authority), options_(std::move(options)) {
  const auto state = std::make_shared<AuthorityState>();
  state->Load(*node_.View());
  authority_.Use(state->keys());
  state_ = state;
  LookLater();
}

AuthorityService::~AuthorityService() { node_.loop().Cancel(next_look_); }

void AuthorityService::LookLater() {
  next_look_ =
      node_.loop().After(std::chrono::seconds(1), [this] { CatchUp([this] { LookLater(); }); });
}

void AuthorityService::CatchUp(std::function<void()> done) {
  storage::ReadViewPtr view = node_.View();
  const bool current = state_->loaded() && AuthorityState::RevisionIn(*view) == state_->revision();
  // During a repair the store may go back to before a revocation.
  if (current || node_.Detached()) return done();
  const auto next = std::make_shared<AuthorityState>();
  RunBeside(
      node_.runner(), Runner::Lane::kJson, lifetime_,
      [&authority = authority_, next, view = std::move(view)] {
        next->Load(*view);
        if (next->loaded() && next->keys() != authority.keys()) authority.Use(next->keys());
      },
      [this, next, done = std::move(done)] {
        if (next->loaded()) Take(next);
        done();
      });
}

void AuthorityService::Take(const std::shared_ptr<const AuthorityState>& next) {
  const auto former = std::exchange(state_, next);
  const bool refuses_more =
      former->revoked() != next->revoked() || former->keys().former != next->keys().former;
  if (refuses_more && options_.on_refused) options_.on_refused();
  if (former->keys() != next->keys() && options_.on_keys) options_.on_keys();
}

bool AuthorityService::IsRefused(const CallerCertificate& certificate) const {
  return state_->IsRevoked(certificate.key) || authority_.Distrusts(certificate.issuers);
}

absl::Status AuthorityService::Admit(const CallerCertificate* certificate, Right right) const {
  if (certificate == nullptr || right == Right::kOpen) return absl::OkStatus();
  if (!state_->loaded()) return errors::Corrupt();
  if (state_->IsRevoked(certificate->key)) {
    return RevokedKeyError(certificate->name, RevocationAdvice(certificate->role));
  }
  if (!state_->keys().former.empty() && authority_.Distrusts(certificate->issuers)) {
    return absl::UnauthenticatedError(
        "keelson: the key of the authority was replaced, and certificates of the former one are "
        "refused: renew your certificate, which needs no token");
  }
  if (!options_.certificates_needed) return absl::OkStatus();
  if (certificate->name.empty()) {
    return absl::UnauthenticatedError(
        "keelson: this needs a certificate of the cluster; run `kvctl login` with a token");
  }
  // With authentication on it goes by users and roles, and admins have the role root.
  if (node_.access().enabled()) return absl::OkStatus();
  if (right == Right::kRoot && certificate->role != kAdminRole) {
    return absl::PermissionDeniedError(absl::StrCat(
        "keelson: only an admin may do this; ", certificate->name, " is a ", certificate->role));
  }
  return absl::OkStatus();
}

void AuthorityService::AddTo(Methods& methods) {
  methods.AddUnary<v1::TrustRequest>(
      "/keelson.v1.Authority/Trust",
      [this](const CallPtr& call, const v1::TrustRequest&, std::string_view) { Trust(*call); });
  methods.AddUnary<v1::JoinRequest>("/keelson.v1.Authority/Join",
                                    [this](const CallPtr& call, const v1::JoinRequest& request,
                                           std::string_view) { Join(call, request); });
  methods.AddUnary<v1::RenewRequest>("/keelson.v1.Authority/Renew",
                                     [this](const CallPtr& call, const v1::RenewRequest& request,
                                            std::string_view) { Renew(call, request); });
  AddAdminMethods(methods);
  methods.Surround("/etcdserverpb.Maintenance/Alarm", [this](CallPtr call, std::string_view bytes,
                                                             const Methods::Start& go_on) {
    etcdserverpb::AlarmRequest request;
    const bool reads = !request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())) ||
                       request.action() == etcdserverpb::AlarmRequest::GET;
    const absl::Status status =
        Admit(call->context().certificate.get(), reads ? Right::kAlarms : Right::kRoot);
    if (!status.ok()) return Answer(*call, status);
    go_on(std::move(call), bytes);
  });
}

void AuthorityService::WhenCurrent(const CallPtr& call, std::function<void()> done) {
  node_.WhenReadable([this, call, done = std::move(done)](const absl::Status& status) {
    if (!status.ok()) return Answer(*call, status);
    CatchUp(done);
  });
}

void AuthorityService::Change(const CallPtr& call, const MakeChange& make,
                              std::function<void()> done) {
  const auto transaction = make();
  if (!transaction) return;
  node_.Write(WriteKind::kTxn, transaction->SerializeAsString(),
              [this, call, make, done = std::move(done)](const ApplyResult& result) {
                if (!result.status.ok()) return Answer(*call, result.status);
                const auto& response =
                    static_cast<const etcdserverpb::TxnResponse&>(*result.response);
                CatchUp([this, call, make, done, changed = response.succeeded()] {
                  changed ? done() : Change(call, make, done);
                });
              });
}

// Reading a key and signing take up to a millisecond, and anybody may ask for the first.
void AuthorityService::WithKeyOf(const CallPtr& call, const std::string& request,
                                 std::function<void(const KeyOfCaller&)> done) {
  RunBeside(
      node_.runner(), Runner::Lane::kJson, lifetime_,
      [request]() -> absl::StatusOr<KeyOfCaller> {
        absl::StatusOr<KeyPtr> key = KeyOfRequest(request);
        if (!key.ok()) return key.status();
        std::string digest = absl::BytesToHexString(DigestOf(key->get()));
        return KeyOfCaller{*std::move(key), std::move(digest)};
      },
      [call, done = std::move(done)](const absl::StatusOr<KeyOfCaller>& key) {
        key.ok() ? done(*key) : Answer(*call, key.status());
      });
}

void AuthorityService::Trust(Call& call) const {
  v1::TrustResponse response;
  response.set_authorities(authority_.Trusted());
  response.set_now(authority_.Now());
  response.set_ladder(authority_.Ladder());
  Answer(call, response);
}

void AuthorityService::Join(const CallPtr& call, const v1::JoinRequest& request) {
  const auto role = authority_.CheckToken(request.token());
  if (!role.ok()) return Answer(*call, role.status());
  const auto identity_or = IdentityFor(*role, request.name());
  if (!identity_or.ok()) return Answer(*call, identity_or.status());
  v1::JoinedIdentity identity = *identity_or;
  identity.set_joined(authority_.Now());
  // Two machines must never run as the same host.
  if (identity.role() == kUserRole || identity.role() == kAdminRole) {
    identity.set_token(DigestOfToken(request.token()));
  }
  WithKeyOf(
      call, request.request(), [this, call, request, identity](const KeyOfCaller& key) mutable {
        identity.set_key(key.digest);
        const auto replaces = std::make_shared<bool>(false);
        const auto make = [this, call, request, identity, replaces] {
          return Admission(*call, request, identity, replaces.get());
        };
        WhenCurrent(call, [this, call, identity, key, replaces, make] {
          Change(call, make,
                 [this, call, identity, key, replaces] { Issue(call, identity, key, *replaces); });
        });
      });
}

// What is to be written so that `identity` belongs to the cluster.
std::optional<etcdserverpb::TxnRequest> AuthorityService::Admission(Call& call,
                                                                    const v1::JoinRequest& request,
                                                                    v1::JoinedIdentity identity,
                                                                    bool* replaces) const {
  const auto refuse = [&call](const absl::Status& status) {
    Answer(call, status);
    return std::nullopt;
  };
  // Somebody may have been revoked since it was looked at.
  if (const auto role = authority_.CheckToken(request.token()); !role.ok()) {
    return refuse(role.status());
  }
  const auto former = state_->Find(*node_.View(), identity.name());
  if (!former.ok()) return refuse(former.status());
  etcdserverpb::TxnRequest transaction;
  AuthorityState::Expect(identity.name(), *former ? (*former)->mod_revision : 0, &transaction);
  if (*former && (*former)->identity.role() != identity.role()) {
    return refuse(absl::AlreadyExistsError(
        absl::StrCat("keelson: ", identity.name(), " is the name of a ", (*former)->identity.role(),
                     "; choose another name, or revoke that identity first")));
  }
  // A user's token names its user, so a further login with it is no namesake's.
  const bool same_user =
      *former && identity.role() == kUserRole && (*former)->identity.token() == identity.token();
  if (*former && !same_user && !HasKey((*former)->identity, identity.key()) && request.only_new()) {
    return refuse(absl::AlreadyExistsError(
        absl::StrCat("keelson: another user or host has joined as ", identity.name(), "; --name ",
                     identity.name(), " replaces it, and another --name keeps both")));
  }
  if (*former && !HasKey((*former)->identity, identity.key())) {
    const absl::Status status = RefuseRunningHost(*node_.View(), identity);
    if (!status.ok()) return refuse(status);
  }
  // Who comes again, reinstalled, takes the place; what it was before is no more.
  const auto ended = *former ? InheritKeys((*former)->identity, &identity) : std::nullopt;
  *replaces = ended.has_value() && identity.earlier_keys().empty();
  if (ended) {
    state_->Replace(state_->keys(), &transaction);
    state_->Revoke(*ended, LastEnd(), authority_.Now(), &transaction);
  }
  state_->Store(identity, &transaction);
  return transaction;
}

void AuthorityService::Renew(const CallPtr& call, const v1::RenewRequest& request) {
  const std::string& name = request.name();
  if (const auto status = CheckIdentityName(name); !status.ok()) return Answer(*call, status);
  WithKeyOf(call, request.request(), [this, call, name](const KeyOfCaller& key) {
    WhenCurrent(call, [this, call, name, key] {
      const auto known = state_->Find(*node_.View(), name);
      if (!known.ok()) return Answer(*call, known.status());
      if (!*known || !HasKey((*known)->identity, key.digest)) {
        const bool revoked = state_->IsRevoked(DigestOf(key.key.get()));
        return Answer(*call, revoked ? RevokedKeyError(name, "join again with a new token")
                                     : NoLongerKnown(name));
      }
      Issue(call, (*known)->identity, key);
    });
  });
}

void AuthorityService::Issue(const CallPtr& call, const v1::JoinedIdentity& identity,
                             const KeyOfCaller& key, bool replaced) {
  // Known before there is any, so that none outlives its revocation.
  if (state_->keys().longest_seconds < authority_.valid_seconds()) {
    const auto make = [this] {
      ClusterAuthority::Keys keys = state_->keys();
      keys.longest_seconds = std::max(keys.longest_seconds, authority_.valid_seconds());
      etcdserverpb::TxnRequest transaction;
      state_->Replace(keys, &transaction);
      return std::optional(transaction);
    };
    return Change(call, make,
                  [this, call, identity, key, replaced] { Issue(call, identity, key, replaced); });
  }
  const auto response = std::make_shared<v1::IdentityResponse>();
  response->set_authorities(authority_.Trusted());
  response->set_now(authority_.Now());
  response->set_expires(authority_.Now() + authority_.valid_seconds());
  response->set_name(identity.name());
  response->set_role(identity.role());
  response->set_replaced(replaced);
  RunBeside(
      node_.runner(), Runner::Lane::kJson, lifetime_,
      [&authority = authority_, response, key] {
        response->set_certificate(
            authority.Issue(response->name(), response->role(), key.key.get()));
      },
      [call, response] { Answer(*call, *response); });
}

}  // namespace keelson::server
