// The choice of the machines for SSH. The lab's scenario init-cloud uses a real sshd.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "absl/cleanup/cleanup.h"
#include "client/keelson/identity.h"
#include "kvctl/cli/command.h"
#include "kvctl/cli/ssh_route.h"
#include "kvctl/setup/session.h"
#include "tests/client/kvctl_run.h"
#include "tests/harness/temp_dir.h"

namespace keelson::kvctl {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ViaTest : public ::testing::Test {
 protected:
  // The proxy fails at once, so ssh opens no connection.
  void SetUp() override {
    ASSERT_EQ(SaveSshRoute(identity_.path(), {{"root@a", "ssh://b:2222"}, {"ProxyCommand=false"}}),
              absl::OkStatus());
  }

  setup::SshRoute Read(const std::vector<std::string>& words) const {
    std::vector<FlagSpec> specs = SshFlags();
    specs.insert(specs.end(), GlobalFlags().begin(), GlobalFlags().end());
    return *ReadSshRoute(*ParseFlags(specs, words), identity_.path());
  }

  const keelson::testing::TempDir identity_;
};

TEST_F(ViaTest, TheFlagReplacesTheSavedMachines) {
  EXPECT_THAT(Read({}).machines, ElementsAre("root@a", "ssh://b:2222"));
  EXPECT_THAT(Read({"--via", "c,d"}).machines, ElementsAre("c", "d"));
  EXPECT_THAT(Read({"--via", "none"}).machines, ElementsAre());
}

TEST_F(ViaTest, ADirectRouteRemovesTheSavedOne) {
  ASSERT_EQ(SaveSshRoute(identity_.path(), {}), absl::OkStatus());
  EXPECT_THAT(Read({}).machines, ElementsAre());
}

TEST_F(ViaTest, AMachineThatFailedMovesToTheEnd) {
  ASSERT_EQ(StartSavedRouteAt(identity_.path(), "ssh://b:2222"), absl::OkStatus());
  EXPECT_THAT(Read({}).machines, ElementsAre("ssh://b:2222", "root@a"));
  EXPECT_THAT(Read({}).options, ElementsAre("ProxyCommand=false"));
}

TEST_F(ViaTest, TheFlagIsRefusedForAStoreWithoutTls) {
  const Ran ran = RunWith({"get", "a", "--identity", identity_.path(), "--via", "a", "--endpoints",
                           "unix://" + identity_.path() + "/socket"});
  EXPECT_THAT(ran.err, HasSubstr("--via needs endpoints of the form https://"));
}

TEST_F(ViaTest, ARelativeKeyFileBecomesAbsolute) {
  const std::string path = std::filesystem::absolute("key.pem").string();
  EXPECT_THAT(Read({"--ssh-option", "IdentityFile=key.pem"}).options,
              ElementsAre("IdentityFile=\"" + path + "\"", "ProxyCommand=false"));
}

TEST_F(ViaTest, AFailedLoginNamesEveryMachine) {
  const Ran ran = RunWith({"get", "a", "--identity", identity_.path()});
  EXPECT_EQ(ran.code, kUnavailable);
  EXPECT_THAT(ran.err, HasSubstr("cannot log in to root@a ("));
  EXPECT_THAT(ran.err, HasSubstr("nor to ssh://b:2222 ("));
}

TEST_F(ViaTest, DoctorReportsAFailedLoginAsJson) {
  const Ran ran = RunWith({"doctor", "-o", "json", "--identity", identity_.path()});
  EXPECT_EQ(ran.code, kUnavailable);
  EXPECT_THAT(ran.out, HasSubstr(R"("failure","check":"reach","evidence":"cannot log in to)"));
}

TEST_F(ViaTest, DoctorReportsUnreachableMembersAsJson) {
  const Ran ran = RunWith({"doctor", "-o", "json", "--dial-timeout=50ms", "--endpoints",
                           "unix://" + identity_.path() + "/socket"});
  EXPECT_EQ(ran.code, kUnavailable);
  EXPECT_THAT(ran.out, HasSubstr(R"("failure","check":"reach","evidence":"no member)"));
}

TEST_F(ViaTest, ACommandWithoutTheClusterDoesNotLogIn) {
  EXPECT_EQ(RunWith({"version", "--identity", identity_.path()}).code, kOk);
}

TEST_F(ViaTest, TheFlagIsRefusedWithoutALogin) {
  EXPECT_THAT(RunWith({"get", "a", "--via", "a"}).err, HasSubstr("--via needs the certificate"));
}

TEST_F(ViaTest, AFileThatWasEditedOnWindowsIsRead) {
  std::ofstream(identity_.path() + "/via") << "\xEF\xBB\xBF# machine a\r\nmachine\t root@b \r\n";
  EXPECT_THAT(Read({}).machines, ElementsAre("root@b"));
}

TEST_F(ViaTest, AnUnknownLineIsReportedWithItsFile) {
  std::ofstream(identity_.path() + "/via") << "root@a\n";
  EXPECT_THAT(RunWith({"get", "a", "--identity", identity_.path()}).err,
              HasSubstr("/via: 'root@a' is neither"));
}

TEST(DetourTest, AnotherClusterIsReachedDirectly) {
  const absl::Cleanup reset = [] { client::SetDetour(nullptr); };
  client::SetDetour([](const std::string& address) { return "/sockets/" + address; });
  EXPECT_EQ(client::DetourTo("a:1", client::TlsOfIdentity("/identity")), "/sockets/a:1");
  EXPECT_EQ(client::DetourTo("a:1", {.ca_file = "/other.pem"}), std::nullopt);
  EXPECT_EQ(client::DetourTo("a:1", {.ca_file = "/own.pem", .skip_verify = true}), std::nullopt);
}

TEST(DetourTest, AnotherClusterWithTheSameIdentityIsReachedDirectly) {
  const absl::Cleanup reset = [] { client::SetDetour(nullptr); };
  client::SetDetour([](const std::string& address) { return "/sockets/" + address; });
  client::ExemptFromDetour({"https://other:1/", "own:1"}, {"https://own:1"});
  EXPECT_EQ(client::DetourTo("other:1", client::TlsOfIdentity("/identity")), std::nullopt);
  EXPECT_EQ(client::DetourTo("own:1", client::TlsOfIdentity("/identity")), "/sockets/own:1");
}

}  // namespace
}  // namespace keelson::kvctl
