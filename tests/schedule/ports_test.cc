// A port of the whole cluster has one owner.
#include "cluster/schedule/ports.h"

#include "cluster/schedule/rollback.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class PortsTest : public testing::DataFixture {
 protected:
  static std::string Site(const std::string& name, int port, const std::string& more = "") {
    return Service(name, "",
                   absl::StrCat(R"(,"ports":[{"target":80,"published":)", port, more, "}]"));
  }
  Step StepOf(const std::string& app) const { return cluster_.StatusOf(app).step; }
};

TEST_F(PortsTest, OfTwoApplicationsThatComeTogetherOnlyOneGetsThePort) {
  cluster_.Up("blog", "{" + Site("blog", 80) + "}");
  Up(Site("site", 80));
  EXPECT_EQ(StepOf("blog"), Step::kReady);
  EXPECT_EQ(StepOf("shop"), Step::kFailed);
  EXPECT_THAT(cluster_.StatusOf("shop").message,
              HasSubstr("80/tcp is already published by blog/blog"));
  EXPECT_THAT(cluster_.HostsOf("site"), IsEmpty());
}

TEST_F(PortsTest, AStoppedApplicationKeepsItsPortAndARemovedOneGivesItUp) {
  cluster_.Up("blog", "{" + Site("blog", 80) + "}");
  cluster_.Want("blog", {.release = cluster_.last_release(), .stopped = true});
  Up(Site("site", 80));
  EXPECT_EQ(StepOf("shop"), Step::kFailed);
  cluster_.Down("blog");
  cluster_.Settle();
  EXPECT_EQ(StepOf("shop"), Step::kReady);
}

TEST_F(PortsTest, AnUpdateToATakenPortIsRolledBackAndKeepsTheRunningContainer) {
  cluster_.Up("blog", "{" + Site("blog", 80) + "}");
  Up(Site("site", 81));
  const auto before = cluster_.IdsOf("site");
  Up(Site("site", 80));
  EXPECT_EQ(StepOf("shop"), Step::kRolledBack);
  EXPECT_EQ(cluster_.IdsOf("site"), before);
}

TEST_F(PortsTest, OtherProtocolsAndOtherAddressesAreOtherPorts) {
  cluster_.Up("blog", "{" + Site("a", 80, R"(,"host_ip":"10.0.0.1")") + "}");
  Up(Site("b", 80, R"(,"host_ip":"10.0.0.2")") + "," + Site("c", 80, R"(,"protocol":"udp")"));
  EXPECT_EQ(StepOf("shop"), Step::kReady);
  Up(Site("b", 80));
  EXPECT_EQ(StepOf("shop"), Step::kRolledBack);
}

TEST_F(PortsTest, APortMovesBetweenServicesButIsNotSharedByThem) {
  Up(Site("a", 80));
  Up(Site("b", 80));
  EXPECT_EQ(StepOf("shop"), Step::kReady);
  Up(Site("b", 80) + "," + Site("c", 80));
  EXPECT_EQ(StepOf("shop"), Step::kRolledBack);
}

TEST_F(PortsTest, AnApplicationThatSharedAPortUnderAnEarlierVersionStillFailsOver) {
  Up(Site("site", 80));
  const model::PortClaim other{model::AppId("blog"), "blog"};
  cluster_.Put(model::PortKey({{80}}), model::ToJson(other));
  cluster_.Up("blog", "{" + Site("blog", 80) + "}");
  const std::string home = HostOf("site");
  Lose(home);
  EXPECT_THAT(HostOf("site"), ::testing::AllOf(::testing::Ne(home), ::testing::StartsWith("h")));
}

TEST_F(PortsTest, ARollbackDoesNotReturnToAPortThatAnotherApplicationHasTakenSince) {
  const model::AppId shop("shop");
  Up(Site("site", 80));
  model::Release mixture = cluster_.view().apps().at(shop).releases.rbegin()->second;
  mixture.by = schedule::kAuthorOfMixtures;
  Up(Site("site", 81));
  cluster_.Up("blog", "{" + Site("blog", 80) + "}");
  cluster_.Settle();
  schedule::PortOwners owners(cluster_.view());
  auto result = schedule::ReconcilePorts(shop, cluster_.view(), mixture, &mixture, owners);
  EXPECT_THAT(result.conflicts["site"], HasSubstr("80/tcp is already published by blog/blog"));
}

}  // namespace
}  // namespace keelson
