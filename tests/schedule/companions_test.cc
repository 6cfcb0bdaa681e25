// Services that spread without being replicas, and services that join another application's proxy.
#include "cluster/schedule/movable.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::Each;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

class CompanionsTest : public testing::DataFixture {
 protected:
  static constexpr char kSocket[] =
      R"({"type":"bind","source":"/var/run/docker.sock","target":"/s","read_only":true})";
  static constexpr char kInEdge[] = R"(,"networks":{"edge":{}})";
  static constexpr char kLabelled[] =
      R"(,"networks":{"edge":{}},"labels":{"traefik.enable":"true"})";

  static std::string Mount(const std::string& volume, const std::string& target = "/db") {
    return absl::StrCat(R"({"type":"volume","source":")", volume, R"(","target":")", target, "\"}");
  }
  std::set<std::string> HostsOfThree(const std::string& a, const std::string& b,
                                     const std::string& c) {
    Up(Service("n1", a) + "," + Service("n2", b) + "," + Service("n3", c));
    return {HostOf("n1"), HostOf("n2"), HostOf("n3")};
  }
  // Its name sorts after "shop", so the scheduler decides for it last.
  void UpProxy(const std::string& more = "", const std::string& mounts = "") {
    cluster_.Up("traffic", "{" + Service("proxy", kSocket + mounts, kInEdge + more) + "}");
    cluster_.Settle();
  }
};

TEST_F(CompanionsTest, ThreeServicesOfOneImageWithAVolumeEachSpread) {
  EXPECT_THAT(HostsOfThree(Mount("a"), Mount("b"), Mount("c")), SizeIs(3));
}

TEST_F(CompanionsTest, ServicesWithVolumesAtDifferentPathsStayTogether) {
  EXPECT_THAT(HostsOfThree(Mount("a"), Mount("b"), Mount("c", "/other")), SizeIs(1));
}

TEST_F(CompanionsTest, ServicesThatShareAVolumeAreNoQuorum) {
  EXPECT_THAT(HostsOfThree(Mount("a"), Mount("a"), Mount("c")), SizeIs(1));
}

TEST_F(CompanionsTest, MembersSpreadEvenIfOneHostIsBusierAndAnotherServiceHasALoopbackPort) {
  for (int i = 0; i < 9; ++i) cluster_.Allocate("other", "busy", "h3", {});
  const std::string port = R"(,"ports":[{"target":80,"host_ip":"127.0.0.1","published":81}])";
  Up(Service("admin", "", port, "b") + "," + Service("n1", Mount("a")) + "," +
     Service("n2", Mount("b")) + "," + Service("n3", Mount("c")));
  EXPECT_THAT(std::set({HostOf("n1"), HostOf("n2"), HostOf("n3")}), SizeIs(3));
}

TEST_F(CompanionsTest, AServiceWithDevicesAvoidsTheHostOfAnotherOne) {
  const std::string gpus = R"(,"gpus":[{"count":"1"}])";
  cluster_.Settings("h3", {.availability = model::Availability::kCordoned});
  const std::string others =
      Service("a", "", gpus + On("h1")) + "," +
      Service("web", "",
              R"(,"deploy":{"replicas":5,"placement":{"constraints":["node.hostname == h2"]}})");
  Up(others);
  Up(others + "," + Service("b", "", gpus));
  EXPECT_EQ(HostOf("b"), "h2");
}

TEST_F(CompanionsTest, TheServicesInAProxysNetworkRunOnItsHostAndAreNotRebalanced) {
  UpProxy();
  Up(Service("web", "", std::string(kLabelled) + R"(,"deploy":{"replicas":2})") + "," +
     Service("wiki", "", kInEdge));
  EXPECT_THAT(cluster_.HostsOf("web"), Each(HostOf("proxy")));
  EXPECT_EQ(HostOf("wiki"), HostOf("proxy"));
  EXPECT_THAT(schedule::MovableOf(cluster_.view()), IsEmpty());
}

TEST_F(CompanionsTest, TheDataOfAProxysClientGoesToItsHost) {
  UpProxy();
  Up(Service("db", Mount("rows")) + "," + Service("web", Mount("files", "/f"), kLabelled));
  EXPECT_EQ(HostOf("db"), HostOf("proxy"));
  EXPECT_EQ(HostOf("web"), HostOf("proxy"));
}

TEST_F(CompanionsTest, AProxyThatComesLaterJoinsItsClients) {
  Up(Service("web", "", kLabelled + On("h3")));
  UpProxy();
  EXPECT_EQ(HostOf("proxy"), "h3");
}

TEST_F(CompanionsTest, AClientFollowsItsProxyFromALostAndFromADrainedHost) {
  UpProxy(R"(,"container_name":"proxy")");
  Up(Service("web", "", kLabelled));
  const std::string first = HostOf("proxy");
  Lose(first);
  const std::string second = HostOf("proxy");
  EXPECT_NE(second, first);
  EXPECT_EQ(HostOf("web"), second);
  cluster_.Return(first);
  cluster_.Settings(second, {.availability = model::Availability::kDrained});
  cluster_.Settle();
  EXPECT_NE(HostOf("proxy"), second);
  EXPECT_EQ(HostOf("web"), HostOf("proxy"));
}

TEST_F(CompanionsTest, OnlyALabelledClientWaitsForAProxyThatWaitsForItsData) {
  UpProxy("", "," + Mount("certificates"));
  Up(Service("web", "", kLabelled) + "," + Service("worker", "", kInEdge));
  const std::string home = HostOf("proxy");
  Lose(home);
  EXPECT_EQ(HostOf("web"), home);
  EXPECT_THAT(Waiting(), HasSubstr("traffic/proxy"));
  EXPECT_NE(HostOf("worker"), home);
}

TEST_F(CompanionsTest, ANewProxyMovesNoContainerOfAnotherApplication) {
  Up(Service("web", "", kLabelled));
  const auto before = cluster_.IdsOf("web");
  UpProxy(On(HostOf("web") == "h1" ? "h2" : "h1"));
  EXPECT_EQ(cluster_.IdsOf("web"), before);
}

TEST_F(CompanionsTest, ReplicasThatDoNotDependOnTheProxySpreadAndFailOver) {
  UpProxy("", "," + Mount("certificates"));
  const std::string three = R"(,"deploy":{"replicas":3})";
  Up(Service("team", "", kInEdge + three + R"(,"labels":{"team":"x"})") + "," +
     Service("open", "", kLabelled + three + R"(,"ports":[{"target":81,"published":81}])"));
  EXPECT_THAT(cluster_.HostsOf("open"), ::testing::ElementsAre("h1", "h2", "h3"));
  const std::string home = HostOf("proxy");
  Lose(home);
  EXPECT_THAT(cluster_.HostsOf("team"), Each(::testing::Ne(home)));
  EXPECT_THAT(cluster_.HostsOf("open"), Each(::testing::Ne(home)));
}

TEST_F(CompanionsTest, AClientJoinsTheProxyAndNotADashboardThatAlsoReadsTheSocket) {
  const auto port = [](int number) {
    return absl::StrCat(R"(,"ports":[{"target":)", number, R"(,"published":)", number, "}]");
  };
  cluster_.Up("admin", "{" + Service("board", kSocket, kInEdge + port(9443) + On("h1")) + "}");
  UpProxy(port(443) + On("h2"));
  Up(Service("web", "", kLabelled));
  EXPECT_EQ(HostOf("web"), "h2");
}

}  // namespace
}  // namespace keelson
