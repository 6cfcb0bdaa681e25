// What an agent does with the containers that its predecessor has left.
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class AgentRestartTest : public testing::ContainersFixture {
 protected:
  void ResyncNext() {
    next_->Resync();
    Run();
  }
  void WantOfNext(const std::vector<model::Allocation>& allocations, Source source) {
    next_->SetDesired(ById(allocations), source);
    Run();
  }

  const model::Allocation web_ = Web("a", R"({"image":"nginx"})");
  std::map<std::string, model::TaskStatus> next_states_;
  const std::unique_ptr<agent::Containers> next_ = StartAgent(next_states_);
};

TEST_F(AgentRestartTest, TheNextAgentAdoptsARunningContainer) {
  Want({web_});
  const std::string id = engine_.Find(kWeb)->id;
  ResyncNext();
  WantOfNext({web_}, Source::kStore);
  Run(absl::Seconds(20));
  EXPECT_EQ(engine_.size(), 1u);
  EXPECT_EQ(next_->Find(Id("a"))->id, id);
}

TEST_F(AgentRestartTest, AContainerThatThePreviousAgentHadRequestedIsNotCreatedTwice) {
  ResyncNext();
  // The engine creates the container after the next agent's resync.
  Want({web_});
  WantOfNext({web_}, Source::kStore);
  EXPECT_EQ(engine_.size(), 1u);
  EXPECT_EQ(next_->Find(Id("a"))->id, engine_.Find(kWeb)->id);
}

TEST_F(AgentRestartTest, NothingIsRemovedBeforeTheStoreHasResponded) {
  Want({web_});
  ResyncNext();
  Run(absl::Minutes(1));
  EXPECT_EQ(engine_.size(), 1u);
}

TEST_F(AgentRestartTest, TheLocalStateStartsMissingContainersAndStopsNone) {
  Want({web_});
  const std::string unknown = engine_.Find(kWeb)->id;
  const model::Allocation own = Web("b", R"({"image":"nginx","container_name":"own"})");
  ResyncNext();
  WantOfNext({own}, Source::kLocalState);
  EXPECT_EQ(engine_.Find("own")->status, "running");
  EXPECT_EQ(engine_.Find(unknown)->status, "running");
  WantOfNext({own}, Source::kStore);
  Run(absl::Seconds(1));
  EXPECT_EQ(engine_.Find(unknown), nullptr);
}

TEST_F(AgentRestartTest, AMissingContainerWithDataWaitsForTheStore) {
  model::Allocation db =
      Web("a", R"({"image":"nginx","volumes":[{"type":"volume","source":"rows","target":"/d"}]})");
  db.new_volumes["rows"] = {.generation = 7};
  ResyncNext();
  WantOfNext({db}, Source::kLocalState);
  EXPECT_EQ(engine_.size(), 0u);
  WantOfNext({db}, Source::kStore);
  EXPECT_EQ(engine_.size(), 1u);
}

TEST_F(AgentRestartTest, AMissingContainerWhoseImageDeclaresAVolumeWaitsForTheStore) {
  engine_.images().Add("db", *ParseJson(R"({"Volumes":{"/rows":{}}})"));
  const model::Allocation db = Web("a", R"({"image":"db"})");
  ResyncNext();
  WantOfNext({db}, Source::kLocalState);
  Run(absl::Minutes(1));
  EXPECT_EQ(engine_.size(), 0u);
  EXPECT_THAT(engine_.volumes(), ::testing::IsEmpty());
  EXPECT_FALSE(next_states_["a"].failing());
  WantOfNext({db}, Source::kStore);
  EXPECT_EQ(engine_.size(), 1u);
}

TEST_F(AgentRestartTest, TheEphemeralVolumeOfAnImageDoesNotWaitForTheStore) {
  engine_.images().Add("cache", *ParseJson(R"({"Volumes":{"/pages":{}}})"));
  model::Allocation cache = Web("a", R"({"image":"cache"})");
  model::ServiceSpec spec = *cache.spec;
  spec.ephemeral = true;
  cache.spec = std::move(spec);
  ResyncNext();
  WantOfNext({cache}, Source::kLocalState);
  EXPECT_EQ(engine_.size(), 1u);
}

TEST_F(AgentRestartTest, AReadyContainerStaysReady) {
  Want({web_});
  next_->MarkReady({Id("a")});
  ResyncNext();
  EXPECT_THAT(next_states_, ::testing::IsEmpty());
  next_->SetDesired(ById({web_}), Source::kStore);
  EXPECT_TRUE(next_states_["a"].ready());
}

TEST_F(AgentRestartTest, AContainerThatHasPassedAStartCheckStaysReadyUnlessTheNextOneFails) {
  const model::Allocation web =
      Web("a", R"({"image":"nginx","healthcheck":{"test":["CMD","true"],)"
               R"("start_interval":1000000000,"start_period":60000000000}})");
  Want({web});
  engine_.EndProgramsWith(1, "");
  next_->MarkReady({Id("a")});
  ResyncNext();
  next_->SetDesired(ById({web}), Source::kStore);
  EXPECT_TRUE(next_states_["a"].ready());
  Run();
  EXPECT_FALSE(next_states_["a"].ready());
}

TEST_F(AgentRestartTest, AContainerThatRanWhenTheMachineWentDownRunsAgain) {
  Want({web_});
  engine_.Exit(kWeb, 255);
  next_->MarkInterrupted({Id("a")});
  ResyncNext();
  WantOfNext({web_}, Source::kLocalState);
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(AgentRestartTest, TheContainerOfAnUnreadableAllocationIsLeftAlone) {
  Want({web_});
  ResyncNext();
  next_->SetDesired({}, Source::kStore, {Id("a")});
  Run(absl::Minutes(1));
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
  EXPECT_THAT(next_states_, ::testing::IsEmpty());
}

}  // namespace
}  // namespace keelson
