// Who joins a cluster that is its own certificate authority, by any member, and who is refused.
#include "server/v3/authority_service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "client/keelson/internal/identity_files.h"
#include "proto/etcd/v3lock.pb.h"
#include "proto/keelson/revocation.h"
#include "server/api/methods.h"
#include "server/tls/certificate.h"
#include "server/tls/pem.h"
#include "server/v3/kv_service.h"
#include "server/v3/local_client.h"
#include "server/v3/lock_service.h"
#include "server/v3/maintenance_service.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

using client::internal::CertificateRequest;
using client::internal::NewPrivateKey;
using server::AuthorityService;
using server::CallerCertificate;
using server::ClusterAuthority;
using server::Right;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kSecret[] = "a-secret-that-all-members-of-a-test-share";
const CallerCertificate kAdmin{.name = "anna", .role = "admin", .key = "k"};

class AuthorityServiceTest : public ::testing::Test {
 protected:
  // What a member has besides its node.
  struct Member {
    explicit Member(server::Node& node, const int64_t& now, int64_t valid_seconds)
        : authority(*server::ClusterSecret::Parse(kSecret), "clients", valid_seconds,
                    [&now] { return now; }),
          kv(node),
          maintenance(node),
          local(methods, node.loop()),
          lock(local),
          service(node, authority,
                  {.certificates_needed = true,
                   .on_refused = [this] { ++closings; },
                   .on_keys = [this] { ++tokens_ended; }}) {
      kv.GuardAuthorityKeys();
      kv.AddTo(methods);
      maintenance.AddTo(methods);
      lock.AddTo(methods);
      service.AddTo(methods);
    }
    ClusterAuthority authority;
    server::Methods methods{[](const server::CallContext&, Right) { return absl::OkStatus(); }};
    server::KvService kv;
    server::MaintenanceService maintenance;
    server::LocalClient local;
    server::LockService lock;
    int closings = 0;  // how often connections were to be closed
    int tokens_ended = 0;
    AuthorityService service;
  };

  AuthorityServiceTest() {
    cluster_.WaitForLeader();
    EXPECT_EQ(cluster_.Get(0, "k"), "-") << "it serves";
    for (size_t i = 0; i < 3; ++i) {
      members_.push_back(std::make_unique<Member>(cluster_.node(i), now_, i == 2 ? 5000 : 1000));
    }
  }

  template <typename Response>
  absl::StatusOr<Response> Ask(size_t index, const std::string& method,
                               const google::protobuf::Message& request,
                               const CallerCertificate& caller = {}) {
    Response response;
    const auto call = std::make_shared<server::FakeCall>(
        method[0] == '/' ? method : "/keelson.v1.Authority/" + method,
        [&](const std::string& bytes) { EXPECT_TRUE(response.ParseFromString(bytes)); });
    call->SetCertificate(caller);
    cluster_.member(index).Receive([&] {
      members_[index]
          ->methods.Find(call->context().method)
          ->start(call, request.SerializeAsString());
    });
    EXPECT_TRUE(cluster_.RunUntil([&] { return call->finished().has_value(); }));
    if (!call->finished()->ok()) return *call->finished();
    return response;
  }

  absl::StatusOr<v1::IdentityResponse> Join(size_t index, const std::string& name,
                                            const std::string& key,
                                            const std::string& role = "host",
                                            bool only_new = false) {
    v1::JoinRequest request;
    request.set_only_new(only_new);
    request.set_token(members_[0]->authority.MakeToken(role, now_ + 60));
    request.set_name(name);
    request.set_request(*CertificateRequest(key));
    return Ask<v1::IdentityResponse>(index, "Join", request);
  }

  absl::StatusOr<v1::IdentityResponse> Renew(size_t index, const std::string& name,
                                             const std::string& key) {
    v1::RenewRequest request;
    request.set_name(name);
    request.set_request(*CertificateRequest(key));
    return Ask<v1::IdentityResponse>(index, "Renew", request);
  }

  absl::Status Revoke(const std::string& name) {
    v1::RevokeRequest request;
    request.set_name(name);
    return Ask<v1::RevokeResponse>(1, "Revoke", request, kAdmin).status();
  }

  static std::string IssuerIn(const v1::IdentityResponse& response, X509* certificate) {
    const auto authorities = server::CertificatesOf(response.authorities());
    for (const auto& one : *authorities) {
      if (X509_check_issued(one.get(), certificate) == X509_V_OK) {
        return server::DigestOf(X509_get0_pubkey(one.get()));
      }
    }
    return "";
  }

  // Whether a client's write is refused as one that only the authority may do.
  template <typename Response>
  bool IsGuarded(const std::string& method, const google::protobuf::Message& request) {
    const absl::Status status = Ask<Response>(0, method, request, kAdmin).status();
    EXPECT_TRUE(status.ok() || absl::IsPermissionDenied(status) || absl::IsUnknown(status))
        << status;
    return absl::StrContains(status.message(), "the cluster's identities");
  }

  // As a port would see who shows this answer's certificate.
  static CallerCertificate Shown(const v1::IdentityResponse& response) {
    const auto certificates = server::CertificatesOf(response.certificate());
    X509* const first = certificates->front().get();
    return {.name = response.name(),
            .role = response.role(),
            .key = server::DigestOf(X509_get0_pubkey(first)),
            .issuers = {IssuerIn(response, first)}};
  }

  // By each member, whether a caller may read keys.
  std::vector<bool> AdmittedBy(const CallerCertificate& caller) {
    cluster_.RunFor(std::chrono::milliseconds(1100));
    std::vector<bool> admitted;
    admitted.reserve(members_.size());
    for (const auto& member : members_) {
      admitted.push_back(member->service.Admit(&caller, Right::kKeys).ok());
    }
    return admitted;
  }

  int64_t now_ = 1'800'000'000;
  NodeCluster cluster_{3};
  std::vector<std::unique_ptr<Member>> members_;
  const std::string key_ = NewPrivateKey();
};

TEST_F(AuthorityServiceTest, WhoJoinsAtOneMemberRenewsAtAnotherByItsKey) {
  const auto joined = Join(0, "H1", key_);
  ASSERT_TRUE(joined.ok()) << joined.status();
  EXPECT_EQ(joined->name(), "h1");
  now_ += 100 * 24 * 3600;
  EXPECT_EQ(Renew(2, "h1", key_)->expires(), now_ + 5000);
  EXPECT_EQ(Renew(2, "h1", NewPrivateKey()).status().code(), absl::StatusCode::kUnauthenticated);
  EXPECT_EQ(Renew(2, "h2", key_).status().code(), absl::StatusCode::kUnauthenticated);
}

TEST_F(AuthorityServiceTest, WhoComesAgainReinstalledTakesItsPlace) {
  const CallerCertificate former = Shown(*Join(0, "h1", key_));
  EXPECT_THAT(AdmittedBy(former), ElementsAre(true, true, true));
  const CallerCertificate next = Shown(*Join(1, "h1", NewPrivateKey()));
  EXPECT_THAT(AdmittedBy(former), ElementsAre(false, false, false));
  EXPECT_THAT(AdmittedBy(next), ElementsAre(true, true, true));
  EXPECT_FALSE(Renew(0, "h1", key_).ok());
}

TEST_F(AuthorityServiceTest, AHostCanNotTakeTheNameOfAnAdmin) {
  ASSERT_TRUE(Join(0, "anna", key_, "admin").ok());
  const auto taken = Join(0, "anna", NewPrivateKey());
  EXPECT_EQ(taken.status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_TRUE(Renew(0, "anna", key_).ok());
}

TEST_F(AuthorityServiceTest, WhoIsRevokedIsRefusedByAllAndComesBackByATokenOnly) {
  const CallerCertificate host = Shown(*Join(0, "h1", key_));
  EXPECT_EQ(Revoke("nobody").code(), absl::StatusCode::kNotFound);
  ASSERT_EQ(Revoke("h1"), absl::OkStatus());
  EXPECT_THAT(AdmittedBy(host), ElementsAre(false, false, false));
  EXPECT_FALSE(Renew(0, "h1", key_).ok());
  EXPECT_TRUE(Join(0, "h1", NewPrivateKey()).ok());
}

TEST_F(AuthorityServiceTest, ARevokedHostIsToldToJoinAgainAndNotToLogIn) {
  const CallerCertificate host = Shown(*Join(0, "h1", key_));
  ASSERT_EQ(Revoke("h1"), absl::OkStatus());
  ASSERT_THAT(AdmittedBy(host), ElementsAre(false, false, false));
  EXPECT_THAT(members_[0]->service.Admit(&host, Right::kUser).ToString(), HasSubstr("join again"));
}

TEST_F(AuthorityServiceTest, ARenewalNamesAHostsRevocationMonthsLaterButNotForAnUnknownKey) {
  ASSERT_TRUE(Join(0, "h1", key_).ok());
  ASSERT_TRUE(Join(0, "h2", NewPrivateKey()).ok());
  ASSERT_EQ(Revoke("h1"), absl::OkStatus());
  now_ += int64_t{300} * 24 * 3600;
  ASSERT_EQ(Revoke("h2"), absl::OkStatus());
  EXPECT_THAT(Renew(0, "h1", key_).status().ToString(), HasSubstr(RevocationText("h1")));

  const absl::Status unknown = Renew(0, "h1", NewPrivateKey()).status();
  EXPECT_EQ(unknown.code(), absl::StatusCode::kUnauthenticated);
  EXPECT_THAT(unknown.ToString(), Not(HasSubstr(RevocationText("h1"))));
}

TEST_F(AuthorityServiceTest, EachRevocationClosesConnectionsAlsoWhileOlderOnesAreForgotten) {
  ASSERT_TRUE(Join(0, "h1", key_, "admin").ok());
  ASSERT_TRUE(Join(0, "h2", NewPrivateKey()).ok());
  ASSERT_EQ(Revoke("h1"), absl::OkStatus());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_EQ(members_[0]->closings, 1);
  now_ += 2000;  // the certificates of h1 have ended, and its key is forgotten
  ASSERT_EQ(Revoke("h2"), absl::OkStatus());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_EQ(members_[0]->closings, 2);
}

TEST_F(AuthorityServiceTest, OnlyAnAdminOverTlsMakesTokens) {
  v1::CreateTokenRequest request;
  request.set_role("host");
  request.set_ttl_seconds(60);
  for (const char* role : {"", "host", "manager"}) {
    const auto refused = Ask<v1::CreateTokenResponse>(0, "CreateToken", request,
                                                      {.name = "x", .role = role, .key = ""});
    EXPECT_EQ(refused.status().code(), absl::StatusCode::kPermissionDenied) << role;
  }
  const auto made = Ask<v1::CreateTokenResponse>(0, "CreateToken", request, kAdmin);
  ASSERT_TRUE(made.ok()) << made.status();
  EXPECT_EQ(*members_[2]->authority.CheckToken(made->token()), "host");
}

TEST_F(AuthorityServiceTest, ANewKeyIsInForceOnAllMembersAndTheFormerOneEnds) {
  const CallerCertificate host = Shown(*Join(0, "h1", key_));
  v1::RotateRequest request;
  EXPECT_EQ(Ask<v1::RotateResponse>(1, "Rotate", request, kAdmin)->generation(), 2u);
  EXPECT_THAT(AdmittedBy(host), ElementsAre(true, true, true));
  request.set_distrust_former(true);
  EXPECT_EQ(Ask<v1::RotateResponse>(2, "Rotate", request, kAdmin)->generation(), 3u);
  EXPECT_THAT(AdmittedBy(host), ElementsAre(false, false, false));
  EXPECT_THAT(AdmittedBy(Shown(*Renew(0, "h1", key_))), ElementsAre(true, true, true));
}

TEST_F(AuthorityServiceTest, NobodyElseWritesWhereTheAuthorityKeepsWhoBelongsToTheCluster) {
  etcdserverpb::PutRequest put;
  etcdserverpb::DeleteRangeRequest remove;
  for (const auto& [key, guarded] :
       {std::pair("/keelson/identities/h1", true), std::pair("/keelson/authority", true),
        std::pair("/keelson/revoked/00", true), std::pair("/keelson/hosts/h1", false)}) {
    put.set_key(key);
    EXPECT_EQ(IsGuarded<etcdserverpb::PutResponse>("/etcdserverpb.KV/Put", put), guarded) << key;
    remove.set_key(key);
    EXPECT_EQ(IsGuarded<etcdserverpb::DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", remove),
              guarded)
        << key;
    etcdserverpb::TxnRequest nested;
    *nested.add_failure()->mutable_request_txn()->add_success()->mutable_request_put() = put;
    EXPECT_EQ(IsGuarded<etcdserverpb::TxnResponse>("/etcdserverpb.KV/Txn", nested), guarded) << key;
  }
  v3lockpb::LockRequest lock;
  lock.set_name("/keelson/identities");
  lock.set_lease(7);
  EXPECT_TRUE(IsGuarded<v3lockpb::LockResponse>("/v3lockpb.Lock/Lock", lock));
}

TEST_F(AuthorityServiceTest, ARangeIsDeletedUnlessItTakesThemWithIt) {
  const std::string zero(1, '\0');
  const auto guarded = [&](const std::string& begin, const std::string& end) {
    etcdserverpb::DeleteRangeRequest remove;
    remove.set_key(begin);
    remove.set_range_end(end);
    return IsGuarded<etcdserverpb::DeleteRangeResponse>("/etcdserverpb.KV/DeleteRange", remove);
  };
  EXPECT_TRUE(guarded(zero, zero)) << "everything";
  EXPECT_TRUE(guarded("/keelson/", "/keelson0"));
  EXPECT_TRUE(guarded("/keelson/identities/b", "/keelson/identities/c"));
  EXPECT_FALSE(guarded(zero, "/keelson/"));
  EXPECT_FALSE(guarded("/keelson0", zero));
  EXPECT_FALSE(guarded("/keelson/hosts/", "/keelson/hosts0"));
}

TEST_F(AuthorityServiceTest, ARevocationEndsAllTokensAlsoThoseOfWhoWasRevoked) {
  ASSERT_TRUE(Join(0, "anna", key_, "admin").ok());
  v1::JoinRequest again;
  again.set_token(members_[2]->authority.MakeToken("admin", now_ + 600));
  again.set_name("anna");
  again.set_request(*CertificateRequest(NewPrivateKey()));
  const int ended = members_[0]->tokens_ended;
  ASSERT_EQ(Revoke("anna"), absl::OkStatus());
  const auto refused = Ask<v1::IdentityResponse>(2, "Join", again);
  EXPECT_THAT(std::string(refused.status().message()), HasSubstr("ends all earlier tokens"));
  v1::CreateTokenRequest request;
  request.set_role("host");
  request.set_ttl_seconds(60);
  again.set_token(Ask<v1::CreateTokenResponse>(2, "CreateToken", request, kAdmin)->token());
  EXPECT_TRUE(Ask<v1::IdentityResponse>(0, "Join", again).ok());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_GT(members_[0]->tokens_ended, ended);
}

TEST_F(AuthorityServiceTest, OnlyAUsersTokenOutlastsTheRevocationOfHosts) {
  std::vector<std::string> tokens;
  for (const char* role : {"user:ci", "admin", "host"}) {
    tokens.push_back(members_[0]->authority.MakeToken(role, now_ + 600));
  }
  for (const char* name : {"h1", "h2", "h3"}) ASSERT_TRUE(Join(0, name, NewPrivateKey()).ok());
  ASSERT_TRUE(Join(0, "anna", key_, "admin").ok());
  const auto valid_after = [&](const std::string& name) {
    EXPECT_EQ(Revoke(name), absl::OkStatus());
    cluster_.RunFor(std::chrono::milliseconds(1100));
    std::string roles;
    for (const auto& token : tokens) roles += members_[2]->authority.CheckToken(token).value_or("");
    return roles;
  };
  EXPECT_EQ(valid_after("h1"), "user:ci");
  EXPECT_EQ(valid_after("h2"), "user:ci");
  EXPECT_EQ(valid_after("anna"), "");
  EXPECT_EQ(valid_after("h3"), "");
}

TEST_F(AuthorityServiceTest, AUsersTokenOutlastsTheRevocationOfAnotherUser) {
  const std::string of_ci = members_[0]->authority.MakeToken("user:ci", now_ + 600);
  const std::string of_bob = members_[0]->authority.MakeToken("user:bob", now_ + 600);
  ASSERT_TRUE(Join(0, "bob", key_, "user:bob").ok());
  ASSERT_TRUE(Join(0, "h1", NewPrivateKey()).ok());
  ASSERT_EQ(Revoke("bob"), absl::OkStatus());
  const std::string renewed = members_[1]->authority.MakeToken("user:bob", now_ + 600);
  ASSERT_EQ(Revoke("h1"), absl::OkStatus());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_TRUE(members_[2]->authority.CheckToken(of_ci).ok());
  EXPECT_FALSE(members_[2]->authority.CheckToken(of_bob).ok());
  EXPECT_TRUE(members_[2]->authority.CheckToken(renewed).ok());
}

TEST_F(AuthorityServiceTest, ASecondMachineDoesNotTakeThePlaceOfARunningHost) {
  ASSERT_TRUE(Join(0, "h1", key_).ok());
  cluster_.Put(0, "/keelson/hosts/h1/live", "boot");
  EXPECT_THAT(Join(1, "h1", NewPrivateKey()).status().ToString(), HasSubstr("h1 is running"));
  EXPECT_TRUE(Renew(2, "h1", key_).ok());
  EXPECT_TRUE(Join(1, "h1", key_).ok()) << "a join whose response was lost is repeated";
  ASSERT_EQ(Revoke("h1"), absl::OkStatus());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_TRUE(Join(1, "h1", NewPrivateKey()).ok());
}

TEST_F(AuthorityServiceTest, AUserLogsInTwiceWithOneTokenAndReplacesNobody) {
  ASSERT_TRUE(Join(0, "ci", key_, "user:ci", true).ok());
  EXPECT_FALSE(Join(1, "ci", NewPrivateKey(), "user:ci", true).value().replaced());
  ++now_;  // for another token
  EXPECT_EQ(Join(1, "ci", NewPrivateKey(), "user:ci", true).status().code(),
            absl::StatusCode::kAlreadyExists);
}

TEST_F(AuthorityServiceTest, AKeyIsRefusedUntilItsLongestCertificateHasEnded) {
  const CallerCertificate host = Shown(*Join(2, "h1", key_, "admin"));  // for 5000 seconds
  ASSERT_EQ(Revoke("h1"), absl::OkStatus());  // by a member that gives 1000
  now_ += 4000;
  cluster_.RunFor(std::chrono::milliseconds(1100));  // the revocation has ended the tokens
  ASSERT_TRUE(Join(0, "h2", NewPrivateKey()).ok());
  ASSERT_EQ(Revoke("h2"), absl::OkStatus());
  EXPECT_THAT(AdmittedBy(host), ElementsAre(false, false, false));
}

TEST_F(AuthorityServiceTest, ConnectionsOfADistrustedAuthorityAreClosed) {
  const CallerCertificate host = Shown(*Join(0, "h1", key_));
  cluster_.RunFor(std::chrono::milliseconds(1100));
  const int before = members_[2]->closings;
  v1::RotateRequest request;
  request.set_distrust_former(true);
  ASSERT_TRUE(Ask<v1::RotateResponse>(1, "Rotate", request, kAdmin).ok());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_GT(members_[2]->closings, before);
  EXPECT_TRUE(members_[2]->service.IsRefused(host));
}

TEST_F(AuthorityServiceTest, WhoWasAwayForAnyNumberOfRotationsIsLedToTheNewestAuthority) {
  const std::string known = Join(0, "h1", key_)->authorities();
  for (int i = 0; i < 20; ++i) {
    ASSERT_TRUE(Ask<v1::RotateResponse>(1, "Rotate", v1::RotateRequest(), kAdmin).ok());
  }
  const auto trust = Ask<v1::TrustResponse>(1, "Trust", v1::TrustRequest());
  const std::string found =
      client::internal::NewlyVouchedFor(known, trust->authorities() + trust->ladder());
  EXPECT_EQ(found.substr(0, 500), trust->authorities().substr(0, 500)) << "the one in force";
  EXPECT_EQ(client::internal::NewlyVouchedFor(known, trust->authorities()), "");
}

TEST_F(AuthorityServiceTest, WhoWantsToBeNewTakesNobodysPlace) {
  EXPECT_FALSE(Join(0, "anna", key_, "admin", true)->replaced());
  const auto taken = Join(1, "anna", NewPrivateKey(), "admin", true);
  EXPECT_EQ(taken.status().code(), absl::StatusCode::kAlreadyExists);
  EXPECT_FALSE(Join(1, "anna", key_, "admin", true)->replaced()) << "the same again";
  ++now_;  // for another token
  EXPECT_TRUE(Join(1, "anna", NewPrivateKey(), "admin")->replaced());
}

TEST_F(AuthorityServiceTest, LoginsWithOneTokenStayValidUntilTheirNameIsRevoked) {
  const CallerCertificate first = Shown(*Join(0, "ci", key_, "user:ci"));
  const auto second = Join(1, "ci", NewPrivateKey(), "user:ci");
  EXPECT_FALSE(second->replaced());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_THAT(AdmittedBy(first), ElementsAre(true, true, true));
  EXPECT_TRUE(Renew(2, "ci", key_).ok());
  ASSERT_EQ(Revoke("ci"), absl::OkStatus());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_THAT(AdmittedBy(first), ElementsAre(false, false, false));
  EXPECT_THAT(AdmittedBy(Shown(*second)), ElementsAre(false, false, false));
}

TEST_F(AuthorityServiceTest, ALoginWithAnotherTokenEndsAllEarlierLogins) {
  const CallerCertificate first = Shown(*Join(0, "ci", key_, "admin"));
  const CallerCertificate second = Shown(*Join(0, "ci", NewPrivateKey(), "admin"));
  ++now_;  // for another token
  EXPECT_TRUE(Join(1, "ci", NewPrivateKey(), "admin")->replaced());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_THAT(AdmittedBy(first), ElementsAre(false, false, false));
  EXPECT_THAT(AdmittedBy(second), ElementsAre(false, false, false));
}

TEST_F(AuthorityServiceTest, OnlyTheLast64LoginsWithOneTokenStayValid) {
  std::vector<CallerCertificate> logins;
  logins.reserve(65);
  for (int i = 0; i < 65; ++i) logins.push_back(Shown(*Join(0, "ci", NewPrivateKey(), "user:ci")));
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_THAT(AdmittedBy(logins[0]), ElementsAre(false, false, false));
  EXPECT_THAT(AdmittedBy(logins[1]), ElementsAre(true, true, true));
  ASSERT_EQ(Revoke("ci"), absl::OkStatus());
  cluster_.RunFor(std::chrono::milliseconds(1100));
  EXPECT_THAT(AdmittedBy(logins[1]), ElementsAre(false, false, false));
}

TEST_F(AuthorityServiceTest, OnlyAdminsRaiseAndClearAlarmsButAllMayReadThem) {
  const CallerCertificate host{.name = "h1", .role = "host", .key = "k"};
  etcdserverpb::AlarmRequest request;
  const auto asked_by = [&](const CallerCertificate& caller) {
    return Ask<etcdserverpb::AlarmResponse>(0, "/etcdserverpb.Maintenance/Alarm", request, caller)
        .status()
        .code();
  };
  EXPECT_EQ(asked_by(host), absl::StatusCode::kOk);
  request.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
  request.set_alarm(etcdserverpb::NOSPACE);
  EXPECT_EQ(asked_by(host), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(asked_by(kAdmin), absl::StatusCode::kOk);
}

TEST_F(AuthorityServiceTest, WithoutACertificateOneCanOnlyAskForOne) {
  const CallerCertificate nobody;
  const AuthorityService& service = members_[0]->service;
  EXPECT_EQ(service.Admit(&nobody, Right::kOpen), absl::OkStatus());
  EXPECT_THAT(std::string(service.Admit(&nobody, Right::kUser).message()),
              HasSubstr("kvctl login"));
  EXPECT_EQ(service.Admit(nullptr, Right::kUser), absl::OkStatus()) << "a port without TLS";
  const CallerCertificate host{.name = "h1", .role = "host", .key = "k"};
  EXPECT_EQ(service.Admit(&host, Right::kRoot).code(), absl::StatusCode::kPermissionDenied);
}

}  // namespace
}  // namespace keelson::testing
