#include "server/zookeeper/jaas.h"

#include "gmock/gmock.h"

namespace keelson::server::zookeeper {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::Pair;

TEST(JaasTest, OnlyTheUsersOfTheServerSectionCount) {
  const auto users = ParseJaasFile(
      "\xEF\xBB\xBF// A remark\r\nClient { a.Module required user_bob=\"no\"; };\r\n"
      "Server {\r\n  org.apache.zookeeper.server.auth.DigestLoginModule required\r\n"
      "  user_ann=\"one; two\" /* another */ user_cy=three;\r\n};\r\n");
  ASSERT_EQ(users.status(), absl::OkStatus());
  EXPECT_THAT(*users, ElementsAre(Pair("ann", "one; two"), Pair("cy", "three")));
}

TEST(JaasTest, AnErrorNamesTheLineAndNoPassword) {
  const auto users = ParseJaasFile(
      "Server {\n  org.apache.zookeeper.server.auth.DigestLoginModule required\n"
      "  user_ann=\"secret;\n};\n");
  EXPECT_THAT(users.status().ToString(), AllOf(HasSubstr("line 3"), Not(HasSubstr("secret"))));
}

}  // namespace
}  // namespace keelson::server::zookeeper
