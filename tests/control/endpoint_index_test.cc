// Hosts of a large cluster, which read the endpoint index.
#include "cluster/model/endpoint_index.h"

#include "cluster/agent/network/network_planner.h"
#include "cluster/control/apps/removal.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

// h1 is the only manager.
class EndpointIndexTest : public ControlTest {
 protected:
  EndpointIndexTest() {
    AddHost();
    AddHost();
    Pass(5);  // An agent that is killed during its first read would leak that coroutine.
    for (const auto& host : hosts_) {
      host->keeps_index = true;
      host->is_manager = host == hosts_[0];
      host->extensions.emplace_back(
          [this, name = host->name()](const sim::SimHost::AgentParts& parts) {
            return planners_[name] =
                       std::make_shared<agent::NetworkPlanner>(parts.host, name, "10.210.0.0/16");
          });
      Restart(*host);
    }
    RunUntil([this] { return CacheOf(2).is_narrow() && CacheOf(2).is_complete(); });
    Pass(20);
  }

  void Restart(sim::SimHost& host) {
    WhenIdle(host).KillAgent();
    host.StartAgent();
  }
  void Pass(int seconds) {
    cluster_.world().RunUntil(cluster_.world().now() + std::chrono::seconds(seconds));
  }
  const agent::ViewCache& CacheOf(size_t number) const {
    return hosts_[number - 1]->agent()->cache();
  }
  agent::NetworkPlan PlanOf(const std::string& host) {
    return planners_.at(host)->Plan({}, {}, {}).value();
  }
  void UpOn(const std::string& host) {
    Up(Shop(R"("web":{"image":"good:1","restart":"always","networks":{"shop_default":{}},)"
            R"("deploy":{"placement":{"constraints":["node.hostname == )" +
                host + R"("]}}})",
            R"(,"networks":{"shop_default":{"name":"shop_default"}})"));
    Pass(1);
  }

  std::map<std::string, std::shared_ptr<agent::NetworkPlanner>> planners_;
};

TEST_F(EndpointIndexTest, AHostReceivesNothingOfAnApplicationThatRunsElsewhere) {
  const int64_t before = CacheOf(2).view().revision();
  UpOn("h3");
  EXPECT_EQ(CacheOf(2).view().revision(), before);
  EXPECT_THAT(CacheOf(2).view().resources().addresses(), IsEmpty());
  EXPECT_EQ(PlanOf("h3").state.networks.at("shop_default").services.size(), 1U);
}

TEST_F(EndpointIndexTest, TheListOfHostsIsEncodedAgainOnlyAfterAHostHasChanged) {
  const agent::NetworkPlan before = PlanOf("h2");
  UpOn("h2");
  EXPECT_EQ(&*PlanOf("h2").hosts, &*before.hosts);
  AddHost();
  Pass(5);
  EXPECT_THAT(*PlanOf("h2").hosts, HasSubstr("h5"));
  EXPECT_EQ(PlanOf("h2").Line(),
            ToJson(agent::NetworkStateOf(rules_.truth(), "h2", {}).value()) + "\n");
}

TEST_F(EndpointIndexTest, AHostLearnsThatAnotherIsIsolatedWithoutReadingTheProbes) {
  for (const bool cut : {true, false}) {
    for (size_t other = 0; other < 3; ++other) hosts_[other]->SetOverlayCut("h4", cut);
    RunUntil([&] { return CacheOf(2).view().hosts().at("h4").isolation.has_value() == cut; });
    EXPECT_THAT(CacheOf(2).view().hosts().at("h3").info->conditions.peers, IsEmpty());
  }
}

TEST_F(EndpointIndexTest, AHostSeesTheLossOfTheOnlyManagerAndKeepsItsNarrowView) {
  WhenIdle(*hosts_[0]).KillAgent();
  Pass(70);
  EXPECT_FALSE(CacheOf(2).view().IsLive("h1"));
  EXPECT_TRUE(CacheOf(2).is_narrow());
}

TEST_F(EndpointIndexTest, AHostFollowsEverythingWhileTheLeaderDoesNotKeepTheIndex) {
  for (const bool keeps : {false, true}) {
    hosts_[0]->keeps_index = keeps;
    Restart(*hosts_[0]);
    RunUntil([&] { return CacheOf(2).is_narrow() == keeps && CacheOf(2).is_complete(); });
    EXPECT_EQ(CacheOf(2).view().hosts().size(), 4U);
  }
}

// An agent waits 5 s for the store, and then runs its local state, which removes no container.
TEST_F(EndpointIndexTest, ARemovalGoesOnIfTheViewIsReadAgainFiveSecondsAfterTheStart) {
  sim::SimHost& worker = *hosts_[1];
  UpOn("h2");
  Restart(worker);
  Pass(3);
  worker.HangEngine(std::chrono::seconds(4));
  agent::Detach(RemoveApplication(context_, model::AppId("shop"), VolumePolicy::kRemove));
  Pass(1);
  agent::Detach(context_.client.kv().DeleteAsync(client::KeyRange::Key(model::IndexState::kKeys)));
  RunUntil([this] { return !CacheOf(2).is_complete(); });
  worker.Cut();
  Pass(2);
  ASSERT_FALSE(CacheOf(2).is_complete());
  worker.Restore();
  Pass(30);
  EXPECT_EQ(worker.engine().size(), 0U);
}

}  // namespace
}  // namespace keelson::control
