// kvctl auth, user and role against a real member.
#include <gtest/gtest.h>

#include "absl/strings/str_split.h"
#include "tests/client/kvctl_run.h"
#include "tests/harness/test_cluster.h"

namespace keelson::kvctl {
namespace {

using keelson::testing::FindServerBinary;
using keelson::testing::MissingServerMessage;
using keelson::testing::TestCluster;

class KvctlAccessWireTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!FindServerBinary()) GTEST_SKIP() << MissingServerMessage();
    auto cluster = TestCluster::Start({.members = 1});
    ASSERT_TRUE(cluster.ok()) << cluster.status();
    cluster_ = *std::move(cluster);
  }

  Ran Kvctl(const std::string& line, const std::string& input = "") {
    std::vector<std::string> words = absl::StrSplit(line, ' ');
    for (std::string& word : words) {
      if (word == "''") word.clear();
    }
    return RunWith(words, input, {{"KVCTL_ENDPOINTS", cluster_->endpoints()[0]}});
  }
  std::string Out(const std::string& line, const std::string& input = "") {
    const Ran ran = Kvctl(line, input);
    EXPECT_EQ(ran.code, kOk) << line << ": " << ran.err;
    return ran.out;
  }

  std::unique_ptr<TestCluster> cluster_;
};

TEST_F(KvctlAccessWireTest, ToEnableWithoutRootSaysHowToMakeIt) {
  const Ran refused = Kvctl("auth enable");
  EXPECT_EQ(refused.code, kFailed);
  EXPECT_EQ(refused.err,
            "kvctl: etcdserver: root user does not exist\n"
            "Create that user first, and then enable authentication:\n"
            "  kvctl user add root\n"
            "  kvctl auth enable\n");
  EXPECT_EQ(Out("user add root", "r00t\nr00t\n"), "User root created\n");
  EXPECT_EQ(Out("auth enable"), "Authentication Enabled\n");
  const Ran nobody = Kvctl("get a");
  EXPECT_EQ(nobody.code, kFailed);
  EXPECT_NE(nobody.err.find("Log in with --user NAME"), std::string::npos) << nobody.err;
  EXPECT_EQ(Out("--user root put a 1", "r00t\n1\n"), "OK\n");
  EXPECT_EQ(Out("--user root:r00t auth disable"), "Authentication Disabled\n");
  EXPECT_EQ(Out("get a --print-value-only"), "1\n");
}

TEST_F(KvctlAccessWireTest, AUserWithoutAPasswordMayHaveAColonInItsName) {
  EXPECT_EQ(Out("user add system:node --no-password"), "User system:node created\n");
  EXPECT_EQ(Out("user list"), "system:node\n");
}

TEST_F(KvctlAccessWireTest, TablesAndErrorsEscapeNamesAndPlainOutputDoesNot) {
  const std::string name = "r\x1b[2J\xc2\x9b";
  const std::string escaped = "r\\x1b[2J\\xc2\\x9b";
  Out("role add " + name);
  EXPECT_EQ(Out("role list -o table"), "ROLE\n" + escaped + "\n");
  EXPECT_EQ(Out("role list"), name + "\n");
  EXPECT_NE(Kvctl(name).err.find(escaped), std::string::npos);
}

TEST_F(KvctlAccessWireTest, UsersAndRolesLookAsEtcdctlPrintsThem) {
  EXPECT_EQ(Out("user add app:secret"), "User app created\n");
  EXPECT_EQ(Out("user add web --no-password"), "User web created\n");
  EXPECT_EQ(Out("user add a:b --new-user-password x"), "User a:b created\n");
  EXPECT_EQ(Out("user list"), "a:b\napp\nweb\n");
  EXPECT_EQ(Out("role add apps"), "Role apps created\n");
  EXPECT_EQ(Out("role grant-permission apps readwrite /app/ --prefix"), "Role apps updated\n");
  EXPECT_EQ(Out("role grant-permission apps READ k"), "Role apps updated\n");
  EXPECT_EQ(Out("role grant-permission --from-key apps write z"), "Role apps updated\n");
  EXPECT_EQ(Out("role grant-permission apps read b bz"), "Role apps updated\n");
  EXPECT_EQ(Out("role get apps"),
            "Role apps\nKV Read:\n\t[/app/, /app0) (prefix /app/)\n\t[b, bz)\n\tk\n"
            "KV Write:\n\t[/app/, /app0) (prefix /app/)\n\t[z, <open ended>\n");
  EXPECT_EQ(Out("user grant-role app apps"), "Role apps is granted to user app\n");
  EXPECT_EQ(Out("user get app"), "User: app\nRoles: apps\n");
  EXPECT_EQ(Out("user get app --detail").find("User: app\n\nRole apps\nKV Read:\n"), 0u);
  EXPECT_EQ(Out("role revoke-permission apps /app/ --prefix"),
            "Permission of range [/app/, /app0) is revoked from role apps\n");
  EXPECT_EQ(Out("role revoke-permission apps z --from-key"),
            "Permission of range [z, <open ended> is revoked from role apps\n");
  EXPECT_EQ(Out("role revoke-permission apps k"),
            "Permission of key k is revoked from role apps\n");
  EXPECT_EQ(Out("user revoke-role app apps"), "Role apps is revoked from user app\n");
  EXPECT_EQ(Out("user get app"), "User: app\nRoles:\n");
  EXPECT_EQ(Out("role delete apps"), "Role apps deleted\n");
  EXPECT_EQ(Out("role list"), "");
  EXPECT_EQ(Out("user passwd app --interactive=false", "new\n"), "Password updated\n");
  EXPECT_EQ(Out("user delete app"), "User app deleted\n");
  EXPECT_EQ(Kvctl("user get app").code, kNotFound);
  EXPECT_EQ(Kvctl("role get apps").code, kNotFound);
}

TEST_F(KvctlAccessWireTest, ARoleShowsTheConfinementsOfItsApplications) {
  Out("role add ci");
  Out("role grant-permission ci readwrite /keelson/apps/shop/ --prefix");
  Out(R"(put /keelson/settings/_/confined/blog {"app":"blog"})");
  const std::string free = Out("role get ci");
  Out(R"(put /keelson/settings/_/confined/shop {"app":"shop","allow":["/srv:ro","gpus"]})");
  EXPECT_EQ(Out("role get ci"), free + "Confined:\n\tshop (allows /srv:ro, gpus)\n");
  const std::string json = Out("role get ci -o json");
  EXPECT_NE(json.find(R"("confined":[{"app":"shop","allow":["/srv:ro","gpus"]}])"),
            std::string::npos)
      << json;
}

TEST_F(KvctlAccessWireTest, JsonHasEtcdctlsNames) {
  Out("role add apps");
  Out("role grant-permission apps readwrite /a/ --prefix");
  const std::string role = Out("role get apps -o json");
  EXPECT_EQ(role.find("{\"header\":{\"cluster_id\":"), 0u) << role;
  EXPECT_NE(role.find("\"perm\":[{\"permType\":2,\"key\":\"L2Ev\",\"range_end\":\"L2Ew\"}]}"),
            std::string::npos)
      << role;
  EXPECT_NE(Out("role list -o json").find("\"roles\":[\"apps\"]}"), std::string::npos);
  Out("user add app:x");
  EXPECT_NE(Out("user list -o json").find("\"users\":[\"app\"]}"), std::string::npos);
}

TEST_F(KvctlAccessWireTest, CanISaysYesOrNoAndWhy) {
  Out("role add apps");
  Out("role grant-permission apps read /app/ --prefix");
  Out("user add app:x");
  Out("user grant-role app apps");
  const Ran yes = Kvctl("auth can-i app get /app/ --prefix");
  EXPECT_EQ(yes.code, kOk) << yes.err;
  EXPECT_EQ(yes.out.find("yes: "), 0u) << yes.out;
  const Ran no = Kvctl("auth can-i app put /app/a");
  EXPECT_EQ(no.code, kFailed);
  EXPECT_EQ(no.out.find("no: "), 0u) << no.out;
  EXPECT_EQ(Kvctl("--user app:x auth can-i watch /app/a").code, kOk);
  EXPECT_EQ(Kvctl("--user app:x auth can-i get '' --prefix").code, kFailed);
  EXPECT_EQ(Kvctl("auth can-i app frob /app/a").code, kUsage);
}

TEST_F(KvctlAccessWireTest, AMirrorLogsInWhereItWrites) {
  const auto there = TestCluster::Start({.members = 1});
  ASSERT_TRUE(there.ok()) << there.status();
  const std::string other = (*there)->endpoints()[0];
  Out("--endpoints " + other + " user add root:r00t");
  Out("--endpoints " + other + " auth enable");
  Out("put a 1");
  Out("make-mirror " + other + " --once --dest-user root:r00t");
  EXPECT_EQ(Out("--endpoints " + other + " --user root:r00t get a --print-value-only"), "1\n");
}

TEST_F(KvctlAccessWireTest, KeysGoToAndComeFromAClusterWithUsersOfItsOwn) {
  const auto there = TestCluster::Start({.members = 1});
  ASSERT_TRUE(there.ok()) << there.status();
  const std::string other = (*there)->endpoints()[0];
  Out("--endpoints " + other + " user add root:r00t");
  Out("--endpoints " + other + " auth enable");
  Out("put /a/1 one");
  EXPECT_EQ(Kvctl("export --to " + other).code, kFailed) << "nobody is not let in";
  Out("export --to " + other + " --to-user root:r00t");
  Out("import --from " + other +
      " --from-user root --from-password r00t --prefix /a/ --dest-prefix /b/");
  EXPECT_EQ(Out("get /b/1 --print-value-only"), "one\n");
}

}  // namespace
}  // namespace keelson::kvctl
