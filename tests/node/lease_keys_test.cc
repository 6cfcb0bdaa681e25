// The list of a lease's keys, for a user who may read only some keys.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "google/protobuf/text_format.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

class LeaseKeysViewTest : public ::testing::Test {
 protected:
  template <typename Request>
  static Request Parse(const std::string& text) {
    Request request;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request));
    return request;
  }
  template <typename Request>
  void Must(const std::string& method, const std::string& text) {
    EXPECT_EQ(cluster_.Call(0, "/etcdserverpb." + method, Parse<Request>(text)).status,
              absl::OkStatus());
  }

  void AddUserWithRole(const std::string& name) {
    Must<etcdserverpb::AuthUserAddRequest>("Auth/UserAdd",
                                           "name: '" + name + "' options { no_password: true }");
    Must<etcdserverpb::AuthRoleAddRequest>("Auth/RoleAdd", "name: '" + name + "'");
    Must<etcdserverpb::AuthUserGrantRoleRequest>("Auth/UserGrantRole",
                                                 "user: '" + name + "' role: '" + name + "'");
  }

  // The lease has so many keys that their permissions are checked beside the loop.
  void SetUp() override {
    cluster_.RunFor(std::chrono::seconds(3));
    Must<etcdserverpb::LeaseGrantRequest>("Lease/LeaseGrant", "ID: 1 TTL: 1000");
    for (int i = 0; i < 300; ++i)
      Must<etcdserverpb::PutRequest>("KV/Put", absl::StrCat("lease: 1 key: 'open", i, "'"));
    AddUserWithRole("root");
    AddUserWithRole("reader");
    Must<etcdserverpb::AuthRoleGrantPermissionRequest>(
        "Auth/RoleGrantPermission", "name: 'reader' perm { key: 'o' range_end: 'p' }");
    Must<etcdserverpb::AuthEnableRequest>("Auth/AuthEnable", "");
  }

  NodeCluster cluster_{1};
};

TEST_F(LeaseKeysViewTest, AKeyThatJoinsTheLeaseDuringTheCheckIsNotListed) {
  const auto request = Parse<etcdserverpb::LeaseTimeToLiveRequest>("ID: 1 keys: true");
  std::string listed;
  // The seed decides in each round whether the put or the check ends first.
  for (int round = 0; round < 30; ++round) {
    cluster_.member(0).Call(
        "/etcdserverpb.Lease/LeaseTimeToLive", request.SerializeAsString(),
        [&listed](const std::string& response) { listed += response; }, {}, {}, "reader");
    Must<etcdserverpb::PutRequest>("KV/Put", "lease: 1 key: 'secret'");
    cluster_.RunFor(std::chrono::milliseconds(100));
    ASSERT_TRUE(cluster_.Delete(0, "secret").ok());
  }
  EXPECT_NE(listed.find("open299"), std::string::npos);
  EXPECT_EQ(listed.find("secret"), std::string::npos);
}

}  // namespace
}  // namespace keelson::testing
