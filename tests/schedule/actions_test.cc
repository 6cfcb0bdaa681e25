// The causes of actions, and the time at which controllers ask to run again.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

class ActionsTest : public ::testing::Test {
 protected:
  ActionsTest() {
    cluster_.Host("h1");
    cluster_.Host("h2");
    cluster_.Up("shop", R"({"web":{"image":"a"}})");
    cluster_.Settle();
  }

  // The causes of the next decision's actions of one kind.
  template <typename Change>
  std::vector<std::string> Causes() {
    std::vector<std::string> causes;
    for (const schedule::Action& action : cluster_.Decide().actions) {
      if (std::holds_alternative<Change>(action.change)) causes.push_back(CauseName(action.cause));
    }
    return causes;
  }
  std::vector<std::string> Placed() { return Causes<schedule::PutAllocation>(); }
  std::vector<std::string> Removed() { return Causes<schedule::DeleteAllocation>(); }

  keelson::testing::ClusterMaker cluster_;
};

TEST_F(ActionsTest, AnUpdateNamesTheChangedSpecAndThenTheReplacement) {
  cluster_.Up("shop", R"({"web":{"image":"b"}})");
  EXPECT_THAT(Placed(), ::testing::ElementsAre("spec changed"));
  cluster_.Step();
  cluster_.Obey();
  EXPECT_THAT(Removed(), ::testing::ElementsAre("replaced"));
}

TEST_F(ActionsTest, ALostHostIsTheCauseOfItsReplacement) {
  cluster_.Lose(cluster_.HostsOf("web")[0]);
  EXPECT_THAT(Placed(), ::testing::ElementsAre("host lost"));
}

TEST_F(ActionsTest, ADrainedHostIsTheCauseOfItsReplacement) {
  cluster_.Settings(cluster_.HostsOf("web")[0], {.availability = model::Availability::kDrained});
  EXPECT_THAT(Placed(), ::testing::ElementsAre("host drained"));
}

TEST_F(ActionsTest, ScalingFillsEmptySlotsAndRemovesSurplusOnes) {
  cluster_.Want("shop", {.release = 1, .scale = {{"web", 2}}});
  EXPECT_THAT(Placed(), ::testing::ElementsAre("empty slot"));
  cluster_.Want("shop", {.release = 1, .scale = {{"web", 0}}});
  EXPECT_THAT(Removed(), ::testing::ElementsAre("scaled down"));
}

TEST_F(ActionsTest, AClusterAtRestNeedsNoFurtherDecision) {
  EXPECT_EQ(cluster_.Decide().run_again_at, std::nullopt);
}

TEST_F(ActionsTest, ThePlannerDecidesAgainAtTheTimeThatAControllerAskedFor) {
  const model::TaskId first = cluster_.view().tasks().begin()->first;
  cluster_.Lose(first.host);
  cluster_.Step();
  const model::Millis placed = cluster_.now();
  cluster_.Return(first.host);
  for (const auto& [id, task] : std::map(cluster_.view().tasks())) {
    cluster_.Say(id, {.phase = model::Phase::kStarting});
  }
  cluster_.Step();
  schedule::Planner planner(cluster_.view());
  const schedule::Decision waiting = planner.Decide(placed + 10);
  ASSERT_THAT(waiting.actions, ::testing::IsEmpty());
  EXPECT_EQ(waiting.run_again_at, placed + 60000);
  EXPECT_EQ(planner.Decide(placed + 59999).run_again_at, placed + 60000);
  EXPECT_EQ(planner.Decide(placed + 60000).run_again_at, std::nullopt);
}

}  // namespace
}  // namespace keelson
