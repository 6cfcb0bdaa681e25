// Each RPC, called by nobody, with a wrong token, by a user without the right, by one with it and
// by root, on a real server: over gRPC and over the JSON gateway.
#include <gtest/gtest.h>

#include <set>

#include "absl/strings/match.h"
#include "proto/etcd/rpc.grpc.pb.h"
#include "server/api/gateway_routes.h"
#include "tests/harness/test_cluster.h"
#include "tests/harness/wait_until.h"
#include "tests/rights/any_call.h"
#include "tests/rights/rpc_table.h"

namespace keelson::rights {
namespace {

// NOLINTNEXTLINE(google-build-using-namespace): this file uses many of etcd's messages
using namespace etcdserverpb;
using authpb::Permission;

constexpr const char* kRpcs[] = {
#include "proto/rpc_names.inc"
};

const std::string kNameless = "etcdserver: user name is empty";
const std::string kBadToken = "etcdserver: invalid auth token";
const std::string kDenied = "etcdserver: permission denied";

TEST(RpcTableTest, EachRpcOfTheProtoFilesHasARowAndEachRowIsOne) {
  std::set<std::string> rows;
  for (const RpcRow& row : RpcTable()) rows.insert(row.rpc);
  EXPECT_EQ(rows, std::set<std::string>(std::begin(kRpcs), std::end(kRpcs)));
}

class RpcRightsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!testing::FindServerBinary()) GTEST_SKIP() << testing::MissingServerMessage();
    auto cluster = testing::TestCluster::Start({.extra_flags = {"--bcrypt-cost=4"}});
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    cluster_ = *std::move(cluster);
    caller_ = std::make_unique<AnyCaller>(cluster_->endpoints()[0]);
    // A member takes users a moment after it is healthy: once the cluster's version is known.
    ASSERT_TRUE(testing::WaitUntil(absl::Seconds(20), [this] {
      return caller_->Call("/etcdserverpb.Auth/UserAdd", "name: 'root' password: 'secret'", "")
          .empty();
    }));
    for (const char* name : {"deputy", "owner", "other"}) AddUser(name);
    GrantRole("root", "root");
    GrantRole("deputy", "root");
    AddRole("hers", "hers/", "hers0");
    GrantRole("owner", "hers");
    AddRole("others", "other/", "other0");
    GrantRole("other", "others");
    SwitchOn();
  }

  // Calls as root, or as nobody before there is a token.
  void Do(const std::string& rpc, const std::string& request) {
    ASSERT_EQ(caller_->Call(rpc, request, root_), "") << rpc << " " << request;
  }
  void AddUser(const std::string& name) {
    Do("/etcdserverpb.Auth/UserAdd", "name: '" + name + "' password: 'secret'");
  }
  void GrantRole(const std::string& user, const std::string& role) {
    Do("/etcdserverpb.Auth/UserGrantRole", "user: '" + user + "' role: '" + role + "'");
  }
  void AddRole(const std::string& name, const std::string& key, const std::string& end) {
    Do("/etcdserverpb.Auth/RoleAdd", "name: '" + name + "'");
    Do("/etcdserverpb.Auth/RoleGrantPermission", "name: '" + name +
                                                     "' perm { permType: READWRITE key: '" + key +
                                                     "' range_end: '" + end + "' }");
  }

  void SwitchOn() {
    root_ = "";
    Do("/etcdserverpb.Auth/AuthEnable", "");
    root_ = TokenOf("root");
    deputy_ = TokenOf("deputy");
    owner_ = TokenOf("owner");
    other_ = TokenOf("other");
  }

  std::string TokenOf(const std::string& name) {
    const auto stub = Auth::NewStub(caller_->channel());
    grpc::ClientContext context;
    AuthenticateRequest request;
    request.set_name(name);
    request.set_password("secret");
    AuthenticateResponse response;
    const grpc::Status status = stub->Authenticate(&context, request, &response);
    EXPECT_TRUE(status.ok()) << name << ": " << status.error_message();
    return response.token();
  }

  // What rows are about, as it was before the last one.
  void Restore() {
    caller_->Call("/etcdserverpb.Lease/LeaseGrant", "ID: 70 TTL: 600", root_);
    Do("/etcdserverpb.KV/Put", "key: 'hers/leased' lease: 70");
    Do("/etcdserverpb.KV/Put", "key: 'hers/led/46' lease: 70");
  }

  // `call` returns the error that a caller with this token gets, or a text that holds it.
  template <typename Call>
  void CheckRow(const RpcRow& row, const Call& call) {
    SCOPED_TRACE(std::string(row.rpc) + " { " + row.request + " }");
    Restore();
    if (row.who == For::kIdentities) {
      for (const std::string& token : {std::string(), other_, owner_, deputy_, root_}) {
        EXPECT_NE(call(token), "") << "served without a certificate";
      }
      return;
    }
    const bool open = row.who == For::kEverybody;
    const bool narrow = row.who == For::kOwners || row.who == For::kRoot;
    CheckAnswer("nobody", open ? "" : kNameless, call(""));
    CheckAnswer("a stranger", open ? "" : kBadToken, call("abcdefghijklmnop.1"));
    CheckAnswer("other", narrow ? kDenied : "", call(other_));
    CheckAnswer("who has the right", "", call(row.who == For::kRoot ? deputy_ : owner_));
    Recover(row);
    CheckAnswer("root", "", call(root_));
    Recover(row);
  }

  static void CheckAnswer(const std::string& who, const std::string& refusal,
                          const std::string& answer) {
    // This server has no secret of a cluster, so it is no authority. identity_test.py asks one.
    if (absl::StartsWith(answer, "unknown service keelson.v1.Authority")) return;
    for (const std::string& text : {kNameless, kBadToken, kDenied}) {
      EXPECT_EQ(absl::StrContains(answer, text), text == refusal) << who << ": " << answer;
    }
  }

  void Recover(const RpcRow& row) {
    if (absl::EndsWith(row.rpc, "/AuthDisable")) SwitchOn();
  }

  std::unique_ptr<testing::TestCluster> cluster_;
  std::unique_ptr<AnyCaller> caller_;
  std::string root_;
  std::string deputy_;  // has the role root
  std::string owner_;
  std::string other_;
};

TEST_F(RpcRightsTest, EachServesWhomTheTableNamesAndNobodyElse) {
  for (const RpcRow& row : RpcTable()) {
    CheckRow(row,
             [&](const std::string& token) { return caller_->Call(row.rpc, row.request, token); });
  }
}

TEST_F(RpcRightsTest, TheGatewayServesTheSame) {
  for (const server::GatewayRoute& route : server::GatewayRoutes()) {
    for (const RpcRow& row : RpcTable()) {
      if (route.rpc != row.rpc) continue;
      CheckRow(row, [&](const std::string& token) {
        return caller_->Post(std::string(route.path), row.rpc, row.request, token);
      });
    }
  }
}

}  // namespace
}  // namespace keelson::rights
