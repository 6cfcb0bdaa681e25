// The decisions of `kvctl init`. The scenarios init-* of tests/lab run it on machines.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "cluster/setup/capabilities.h"
#include "cluster/setup/checks.h"
#include "cluster/setup/member_plan.h"
#include "cluster/setup/packages.h"
#include "cluster/setup/protocols.h"
#include "cluster/setup/reachability.h"
#include "gmock/gmock.h"

namespace keelson::setup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

// One letter for each of the machines 1, 2, ...: healthy, silent, learner, reachable, unreachable.
std::string Chosen(const std::string& states) {
  std::vector<Candidate> candidates;
  for (const char letter : states) {
    candidates.push_back({std::to_string(candidates.size() + 1),
                          static_cast<Candidate::State>(std::string("hslru").find(letter))});
  }
  const auto chosen = ChooseMembers(candidates);
  return chosen.ok() ? absl::StrJoin(*chosen, "") : "refused";
}

TEST(SetupTest, TheStoreHasOneThreeOrFiveMembersAndKeepsThoseThatWork) {
  for (const auto& [states, chosen] : {std::pair("rh", "2"),
                                       {"sh", "2"},
                                       {"rhrl", "124"},
                                       {"rhhs", "234"},
                                       {"shhh", "234"},
                                       {"uhhhrrr", "23456"}}) {
    EXPECT_EQ(Chosen(states), chosen) << states;
  }
}

TEST(SetupTest, TheStoreDoesNotShrinkOrLoseItsQuorumBecauseAMachineIsDown) {
  for (const char* states : {"hhu", "hss", "s", ""}) EXPECT_EQ(Chosen(states), "refused") << states;
}

TEST(SetupTest, LostMachinesThatAreNoMembersDoNotKeepOthersFromJoining) {
  EXPECT_EQ(Chosen("huu"), "1");
  EXPECT_EQ(Chosen("huur"), "1");
  EXPECT_EQ(Chosen("huurr"), "145");
}

TEST(SetupTest, ADestinationIsNeverAnOptionOrACommand) {
  for (const char* text :
       {"-oProxyCommand=x", "a=-F", "ssh://-x", "me@-x", "a;b", "$(a)", "a,b", "root@", "a_b=c"}) {
    EXPECT_FALSE(ParseDestination(text).ok()) << text;
  }
  EXPECT_EQ(ParseDestination(" Web1=me@a.example:2222").value().ssh, "ssh://me@a.example:2222");
  EXPECT_EQ(ParseDestination("me@fd00::1").value().ssh, "me@fd00::1");
}

TEST(SetupTest, VersionsCompareByTheirNumbers) { EXPECT_TRUE(IsOlder("0.1.999", "0.1.1000")); }

TEST(SetupTest, EachMachineNeedsTheNewestFileOfItsInstallerAndArchitecture) {
  std::string directory = ::testing::TempDir() + "packages-XXXXXX";
  ASSERT_NE(mkdtemp(directory.data()), nullptr);
  for (const char* name : {"/keelson-server_0.1.9_amd64.deb", "/keelson-agent-0.1.8-1.x86_64.rpm",
                           "/keelson-0.1.10-linux-aarch64.tar.gz", "/keelson-0.1.11-image.tar"}) {
    std::ofstream(directory + name) << "content";
  }
  const Packages packages = Packages::Find(directory).value();
  const auto check = [&](const char* facts) {
    return packages.CheckFor(ParseFacts(facts)).ToString();
  };
  EXPECT_EQ(check("installer files\narchitecture aarch64"), "OK");
  EXPECT_THAT(check("installer files\narchitecture x86_64"),
              HasSubstr("keelson-0.1.10-linux-x86_64.tar.gz is missing"));
  EXPECT_THAT(check("installer dnf\narchitecture x86_64"),
              HasSubstr("keelson-server-0.1.10-1.x86_64.rpm is missing"));
  EXPECT_THAT(check("installer apt\narchitecture arm64"),
              HasSubstr("keelson-server_0.1.10_arm64.deb is missing"));
  std::filesystem::remove_all(directory);
}

std::vector<std::string> ProblemsOfCapabilities(const std::string& report) {
  Findings findings;
  CheckCapabilities({}, report, &findings);
  return findings.problems;
}

TEST(SetupTest, AnyWorkingDockerIsAccepted) {
  for (const std::string engine : {"", "engine", "engine 20.10.24+dfsg1", "engine dev"}) {
    EXPECT_THAT(ProblemsOfCapabilities("glibc 2.34\n" + engine), ElementsAre()) << engine;
  }
}

TEST(SetupTest, ARefusalNamesEachMissingCapability) {
  EXPECT_THAT(ProblemsOfCapabilities("glibc 2.31\nengine 19.03.8\nlacks nftables\nlacks tar"),
              ElementsAre(HasSubstr("has 2.31"), HasSubstr("install nftables, tar first"),
                          HasSubstr("has 19.03.8")));
  EXPECT_THAT(ProblemsOfCapabilities("engine podman"),
              ElementsAre(HasSubstr("another C library"), HasSubstr("is Podman")));
}

TEST(SetupTest, TheAddressRangeChoosesThePrivateAddress) {
  Fleet fleet = NamedMachines({{"a"}, {"b"}});
  fleet.front().facts = ParseFacts("hostname A.example\naddress 192.0.2.1/32\naddress 10.0.0.1/24");
  fleet.back().facts = ParseFacts("hostname b\naddress 192.0.2.2/32");
  Findings findings;
  AssignPlaces(fleet, {.address_range = net::Subnet::Parse("10.0.0.0/8")}, "id", &findings);
  EXPECT_EQ(fleet.front().label() + " " + fleet.front().peer_url(), "a https://10.0.0.1:2380");
  EXPECT_THAT(findings.problems, ElementsAre("b: the machine has no address in 10.0.0.0/8"));
}

TEST(SetupTest, MachinesBehindNatMayHaveTheSameAddress) {
  Fleet fleet = NamedMachines({{"a"}, {"b"}});
  fleet.front().facts = ParseFacts("hostname a\naddress 192.168.1.10/24");
  fleet.back().facts = ParseFacts("hostname b\naddress 192.168.1.10/24");
  Findings findings;
  AssignPlaces(fleet, {}, "id", &findings);
  EXPECT_THAT(findings.problems, ElementsAre(HasSubstr("has the address 192.168.1.10, too")));
  findings = {};
  AssignPlaces(fleet, {.behind_nat = true}, "id", &findings);
  EXPECT_THAT(findings.problems, ElementsAre());
}

TEST(SetupTest, AMachineOfAnotherClusterIsRefused) {
  Fleet fleet = NamedMachines({{"a"}, {"b"}});
  fleet.front().facts = ParseFacts("cluster one a 10.0.0.1 10.210.0.0/16");
  fleet.back().facts = ParseFacts("cluster two b 10.0.0.2 10.210.0.0/16");
  Findings findings;
  AssignPlaces(fleet, {}, "id", &findings);
  EXPECT_THAT(findings.problems,
              ElementsAre(HasSubstr("b: the machine belongs to another cluster")));
}

TEST(SetupTest, AMachineWhoseAddressHasChangedIsRefusedUnlessItIsBehindNat) {
  for (const bool behind_nat : {false, true}) {
    Fleet fleet = NamedMachines({{"root@a"}});
    fleet.front().facts = ParseFacts("cluster one a 10.0.0.1 10.210.0.0/16\naddress 10.0.0.9/24");
    Findings findings;
    AssignPlaces(fleet, {.behind_nat = behind_nat}, "id", &findings);
    EXPECT_EQ(absl::StrContains(absl::StrJoin(findings.problems, ""), "no longer has that address"),
              !behind_nat);
  }
}

TEST(SetupTest, OnlyARemovedMachineReturnsWithAnotherAddress) {
  for (const std::string recorded : {"a 10.0.0.1", "b 10.0.0.2"}) {
    Fleet fleet = NamedMachines({{"root@a"}});
    fleet.front().facts = ParseFacts("cluster one a 10.0.0.1 10.210.0.0/16\naddress 10.0.0.9/24");
    const Facts record = ParseFacts("cluster one " + recorded + " 10.210.0.0/16");
    fleet.push_back({.place = record.enrolment.value_or(Enrolment())});
    Findings findings;
    AssignPlaces(fleet, {}, "id", &findings);
    const bool is_removed = recorded.starts_with("b");
    EXPECT_EQ(findings.problems.empty(), is_removed);
    EXPECT_EQ(fleet.front().place.address.Text(), is_removed ? "10.0.0.9" : "10.0.0.1");
  }
}

TEST(SetupTest, ASlowDiskGetsAWarningAndAVerySlowOneIsRefused) {
  Findings findings;
  for (const int millis : {2, 30, 400}) CheckSyncTime({}, absl::Milliseconds(millis), &findings);
  EXPECT_THAT(findings.warnings, ElementsAre(HasSubstr("takes 30 ms")));
  EXPECT_THAT(findings.problems, ElementsAre(HasSubstr("takes 400 ms")));
}

TEST(SetupTest, ANewMemberServesTheProtocolsOfARunningOneAtItsOwnAddress) {
  const auto settings = ProtocolSettingsFrom(R"(name: h1
enable-v2: true
listen-zookeeper-urls: [tls://10.0.0.1:2281, tcp://127.0.0.1:2181, tcp://10.0.0.11:2181]
zookeeper-jaas-file: /etc/jaas.conf
"zookeeper-require-sasl": true)",
                                             "10.0.0.1", "10.0.0.2");
  ASSERT_EQ(settings.status(), absl::OkStatus());
  EXPECT_EQ(settings->lines, R"(
enable-v2: "true"
listen-zookeeper-urls: "tls://10.0.0.2:2281,tcp://127.0.0.1:2181"
zookeeper-require-sasl: "true")");
  EXPECT_EQ(settings->jaas_file, "/etc/jaas.conf");
  EXPECT_THAT(settings->omitted_urls, ElementsAre("tcp://10.0.0.11:2181"));
}

TEST(PublicAddressTest, IsTheDialedOneUnlessThatBelongsToAPrivateNetworkOfTheMachine) {
  const auto parse = [](const char* text) { return net::Ipv4::Parse(text).value_or(net::Ipv4()); };
  Machine machine;
  machine.place.address = parse("10.0.0.1");
  machine.facts.addresses = {parse("10.0.0.1"), parse("100.64.0.1"), parse("203.0.113.1")};
  EXPECT_TRUE(IsPublicAddress(machine, parse("203.0.113.1")));
  EXPECT_TRUE(IsPublicAddress(machine, parse("198.51.100.1")));
  EXPECT_FALSE(IsPublicAddress(machine, parse("10.0.0.1")));
  EXPECT_FALSE(IsPublicAddress(machine, parse("100.64.0.1")));
  EXPECT_FALSE(IsPublicAddress(machine, parse("127.0.0.1")));
}

}  // namespace
}  // namespace keelson::setup
