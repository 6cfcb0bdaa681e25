// Applications that assume a single machine, and replicas that spread over a label.
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::Ne;
using ::testing::UnorderedElementsAre;

class AffinityTest : public testing::DataFixture {
 protected:
  static constexpr char kSocket[] =
      R"({"type":"bind","source":"/var/run/docker.sock","target":"/s","read_only":true})";
  static constexpr char kRows[] = R"({"type":"volume","source":"rows","target":"/rows"})";
  static constexpr char kThree[] = R"(,"deploy":{"replicas":3})";

  static std::string Loopback(const std::string& name, int port) {
    return Service(
        name, "",
        absl::StrCat(R"(,"ports":[{"target":80,"host_ip":"127.0.0.1","published":)", port, "}]"));
  }
};

TEST_F(AffinityTest, AllReplicasRunBesideAProxyThatReadsTheSocketAndFailOverWithIt) {
  Up(Service("app", "", kThree) + "," + Service("router", kSocket));
  const std::string first = HostOf("router");
  EXPECT_THAT(cluster_.HostsOf("app"), UnorderedElementsAre(first, first, first));
  Lose(first);
  const std::string second = HostOf("router");
  EXPECT_NE(second, first);
  EXPECT_THAT(cluster_.HostsOf("app"), UnorderedElementsAre(second, second, second));
}

TEST_F(AffinityTest, ServicesFollowTheConstraintOfAProxyThatIsPlacedAfterThem) {
  Up(Service("app", "") + "," + Service("router", kSocket, On("h3")));
  EXPECT_EQ(HostOf("app"), "h3");
}

TEST_F(AffinityTest, AProxyWaitsForTheLostHostThatHasTheApplicationsData) {
  Up(Service("a-router", kSocket) + "," + Service("db", kRows), R"({"rows":{}})");
  const std::string home = HostOf("db");
  Lose(home);
  EXPECT_EQ(HostOf("a-router"), home);
  EXPECT_THAT(Waiting(), HasSubstr("has the application's data"));
}

TEST_F(AffinityTest, LoopbackPortsShareAHostWhileReplicasStillSpread) {
  Up(Loopback("feed", 14000) + "," + Loopback("pages", 13000) + "," + Service("web", "", kThree));
  EXPECT_EQ(HostOf("feed"), HostOf("pages"));
  EXPECT_THAT(cluster_.HostsOf("web"), UnorderedElementsAre("h1", "h2", "h3"));
}

TEST_F(AffinityTest, AConstraintGoesBeforeTheAffinity) {
  Up(Service("app", "", On("h2")) + "," + Service("router", kSocket, On("h3")));
  EXPECT_EQ(HostOf("app"), "h2");
}

TEST_F(AffinityTest, AServiceThatOptsOutLetsTheApplicationSpread) {
  Up(Service("app", "", kThree) + "," + Service("logs", kSocket, R"(,"x-single-host":false)"));
  EXPECT_THAT(cluster_.HostsOf("app"), UnorderedElementsAre("h1", "h2", "h3"));
}

TEST_F(AffinityTest, ANewProxyMovesNoRunningContainer) {
  Up(Service("app", "", kThree));
  const auto before = cluster_.IdsOf("app");
  Up(Service("app", "", kThree) + "," + Service("router", kSocket));
  EXPECT_EQ(cluster_.IdsOf("app"), before);
}

TEST_F(AffinityTest, ReplicasSpreadOverZonesBeforeHostsAndUseOneZoneIfTheOtherIsLost) {
  cluster_.Host("h4");
  for (const char* host : {"h1", "h2", "h3"}) cluster_.Settings(host, {.labels = {{"zone", "a"}}});
  cluster_.Settings("h4", {.labels = {{"zone", "b"}}});
  const std::string spread =
      R"(,"deploy":{"replicas":4,"placement":{"preferences":[{"spread":"node.labels.zone"}]}})";
  for (const char* image : {"first", "second"}) {
    Up(Service("web", "", spread, image));
    EXPECT_THAT(cluster_.HostsOf("web"), UnorderedElementsAre(Ne("h4"), Ne("h4"), "h4", "h4"));
  }
  Lose("h4");
  EXPECT_THAT(cluster_.HostsOf("web"), Each(Ne("h4")));
}

}  // namespace
}  // namespace keelson
