// Who gets names and keys for secrets of applications, and from which members.
#include "server/v3/secrets_service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/keelson/entry.pb.h"
#include "proto/keelson/secrets.pb.h"
#include "server/api/methods.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

using server::CallerCertificate;
using server::Right;
using server::SecretsService;
using ::testing::HasSubstr;

constexpr char kOld[] = "a-secret-that-all-members-of-a-test-share";
constexpr char kNew[] = "the-secret-that-comes-after-the-first-one";
const CallerCertificate kAnna{.name = "anna", .role = "admin", .key = "k"};
const CallerCertificate kHost{.name = "h1", .role = "host", .key = "k"};

class SecretsServiceTest : public ::testing::Test {
 protected:
  struct Member {
    Member(server::Node& node, const std::string& text)
        : secret(*server::ClusterSecret::Parse(text)), service(node, secret) {
      service.AddTo(methods);
    }
    const server::ClusterSecret secret;
    server::Methods methods{[](const server::CallContext&, Right) { return absl::OkStatus(); }};
    SecretsService service;
  };

  SecretsServiceTest() {
    cluster_.WaitForLeader();
    EXPECT_EQ(cluster_.Get(0, "k"), "-") << "it serves";
    Restart(kOld);
  }

  // All members' services, with another file.
  void Restart(const std::string& secrets) {
    members_.clear();
    for (size_t i = 0; i < 3; ++i) {
      members_.push_back(std::make_unique<Member>(cluster_.node(i), secrets));
    }
    cluster_.RunFor(std::chrono::seconds(3));
  }

  template <typename Response>
  absl::StatusOr<Response> Ask(size_t index, const std::string& method,
                               const google::protobuf::Message& request,
                               const CallerCertificate& caller) {
    Response response;
    const auto call = std::make_shared<server::FakeCall>(
        "/keelson.v1.Secrets/" + method,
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

  absl::StatusOr<v1::SealResponse> Seal(size_t index, const CallerCertificate& caller = kAnna) {
    v1::SealRequest request;
    request.set_sha256(std::string(32, 'a'));
    return Ask<v1::SealResponse>(index, "Seal", request, caller);
  }
  // The key, or why there is none.
  std::string Open(size_t index, const std::string& name, const CallerCertificate& caller = kHost) {
    v1::OpenRequest request;
    request.set_name(name);
    const auto response = Ask<v1::OpenResponse>(index, "Open", request, caller);
    return response.ok() ? response->key() : std::string(response.status().message());
  }
  void Allocate(const std::string& host, const std::string& name) {
    const std::string spec = R"({"spec":{"volumes":[{"type":"file","sealed":true,"source":")";
    ASSERT_TRUE(
        cluster_.Put(0, "/keelson/allocations/" + host + "/web-1", spec + name + "\"}]}}").ok());
  }

  void Change(const std::function<void(v1::AuthChange*)>& fill) {
    v1::AuthChange change;
    fill(&change);
    std::optional<absl::Status> done;
    cluster_.member(0).Receive([&] {
      cluster_.node(0).Write(server::WriteKind::kAuthChange, change.SerializeAsString(),
                             [&done](const server::ApplyResult& result) { done = result.status; });
    });
    ASSERT_TRUE(cluster_.RunUntil([&done] { return done.has_value(); }));
    ASSERT_EQ(*done, absl::OkStatus()) << change.ShortDebugString();
  }
  // With a user who may write below `prefix`, and root.
  void SwitchAuthenticationOn(const std::string& user, const std::string& prefix) {
    for (const std::string& name : {std::string("root"), user}) {
      Change([&](auto* change) { change->mutable_user_add()->set_name(name); });
      if (name != "root") Change([&](auto* change) { change->mutable_role_add()->set_name(name); });
      Change([&](auto* change) {
        change->mutable_user_grant_role()->set_user(name);
        change->mutable_user_grant_role()->set_role(name);
      });
    }
    Change([&](auto* change) {
      auto* const grant = change->mutable_role_grant_permission();
      grant->set_name(user);
      grant->mutable_perm()->set_permtype(authpb::Permission::WRITE);
      grant->mutable_perm()->set_key(prefix);
      grant->mutable_perm()->set_range_end(*storage::KeyRange::Prefix(prefix).end);
    });
    Change([](auto* change) { change->mutable_enable(); });
  }

  NodeCluster cluster_{3};
  std::vector<std::unique_ptr<Member>> members_;
};

TEST_F(SecretsServiceTest, OnlyAnAdminStoresSecrets) {
  EXPECT_EQ(Seal(0, kHost).status().code(), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(Seal(0, {}).status().code(), absl::StatusCode::kPermissionDenied);
  EXPECT_EQ(Seal(0)->name(), Seal(1)->name());
}

TEST_F(SecretsServiceTest, AUserWhoMayStoreFilesStoresSecretsToo) {
  SwitchAuthenticationOn("deployer", "/keelson/files/");
  for (size_t i = 0; i < 3; ++i) {
    ASSERT_TRUE(cluster_.RunUntil([&] { return cluster_.node(i).access().enabled(); }));
  }
  EXPECT_TRUE(Seal(0, {.name = "deployer", .role = "user", .key = "k"}).ok());
  EXPECT_EQ(Seal(0, {.name = "root", .role = "host", .key = "k"}).status().message(),
            "etcdserver: permission denied");
  EXPECT_EQ(Seal(0, {}).status().message(), "etcdserver: user name is empty");
}

TEST_F(SecretsServiceTest, AHostOpensWhatItsOwnContainersUseAndNothingElse) {
  const auto sealed = Seal(0);
  EXPECT_THAT(Open(1, sealed->name()), HasSubstr("no container that is to run on h1"));
  Allocate("h2", sealed->name());
  EXPECT_THAT(Open(1, sealed->name()), HasSubstr("no container that is to run on h1"));
  EXPECT_THAT(Open(1, sealed->name(), {}), HasSubstr("only a host"));
  Allocate("h1", sealed->name());
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(Open(i, sealed->name()), sealed->key()) << i;
  EXPECT_THAT(Open(1, sealed->name(), {.name = "h1", .role = "admin", .key = "k"}),
              HasSubstr("only a host"))
      << "an admin whose name is that of a host";
}

TEST_F(SecretsServiceTest, AMemberThatIsLeftAloneOpensThemToo) {
  const auto sealed = Seal(0);
  Allocate("h1", sealed->name());
  ASSERT_TRUE(cluster_.WaitForRest());
  for (size_t i = 0; i < 2; ++i) {
    members_[i].reset();
    cluster_.member(i).Crash();
  }
  cluster_.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(Open(2, sealed->name()), sealed->key());
  EXPECT_THAT(Open(2, std::string(64, '0')), HasSubstr("no leader"));
}

TEST_F(SecretsServiceTest, SecretsOutliveThatOfTheCluster) {
  const auto sealed = Seal(0);
  Allocate("h1", sealed->name());
  Restart(std::string(kOld) + "\n" + kNew);
  Restart(std::string(kNew) + "\n" + kOld);
  Restart(kNew);
  EXPECT_EQ(Open(1, sealed->name()), sealed->key());
  EXPECT_NE(Seal(1)->name(), sealed->name());
}

}  // namespace
}  // namespace keelson::testing
