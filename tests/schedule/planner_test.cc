#include "cluster/schedule/planner.h"

#include <set>

#include "cluster/schedule/admission.h"
#include "cluster/schedule/forecast.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/schedule/random_cluster.h"

namespace keelson {
namespace {

using keelson::testing::RandomCluster;
using keelson::testing::WithSeeds;

std::vector<std::string> TextsOf(const schedule::Decision& decision) {
  std::vector<std::string> texts;
  for (const schedule::Action& action : decision.actions) {
    for (const schedule::Write& write : WritesOf(action)) {
      texts.push_back(write.key + ": " + write.value.value_or("deleted"));
    }
  }
  return texts;
}

// What is decided is made, made in part or not at all, as when the store can't be reached.
TEST(PlannerTest, DecidingAfterEachChangeGivesTheSameAsANewPlanner) {
  WithSeeds(20, "PlannerTest.*", [](uint64_t seed) {
    RandomCluster cluster(seed);
    schedule::Planner planner(cluster.view());
    size_t decided = 0;
    for (int turn = 0; turn < 150 && !::testing::Test::HasFailure(); ++turn) {
      for (size_t i = cluster.Below(4); i > 0; --i) cluster.Happen();
      const model::Millis now = model::Millis{turn} * 7000;
      if (turn > 40) cluster.Make(schedule::RecordExistingUses(cluster.view(), now), SIZE_MAX);
      const auto fresh = schedule::Schedule(cluster.view(), now);
      ASSERT_EQ(TextsOf(planner.Decide(now)), TextsOf(fresh)) << "in turn " << turn;
      decided += fresh.actions.size();
      std::set<std::string> keys;
      for (const schedule::Action& action : fresh.actions) keys.insert(KeyOf(action));
      EXPECT_EQ(keys.size(), fresh.actions.size()) << "one transaction changes a key once";
      if (cluster.Below(4) > 0)
        cluster.Make(fresh, cluster.Below(2) == 0 ? 3 : fresh.actions.size());
    }
    EXPECT_GT(decided, 0u);
  });
}

TEST(PlannerTest, WhatIsMoreThanEnoughIsLeftToTheNextDecision) {
  testing::ClusterMaker cluster;
  cluster.Host("h1");
  for (const char* app : {"blog", "mail", "shop"}) cluster.Up(app, R"({"web":{"image":"a"}})");
  schedule::Planner planner(cluster.view());
  const auto all = schedule::Schedule(cluster.view(), 1);
  const auto some = planner.Decide(1, 1);
  EXPECT_LT(some.actions.size(), all.actions.size());
  EXPECT_EQ(planner.Decide(1).actions, all.actions)
      << "nothing was made, so all of it is still due";
}

TEST(PlannerTest, ADecisionGoesOnWithOtherApplicationsAndCountsWhatItHasPlaced) {
  testing::ClusterMaker cluster;
  cluster.Host("h1");
  constexpr char kOneCpu[] =
      R"({"web":{"image":"a","deploy":{"resources":{"reservations":{"cpus":1}}}}})";
  for (const char* app : {"blog", "mail", "shop"}) cluster.Up(app, kOneCpu);
  schedule::Planner planner(cluster.view());
  size_t placed = 0;
  schedule::Decision decision = planner.Decide(1, 1);
  for (size_t decisions = 0; !decision.actions.empty(); ++decisions) {
    ASSERT_LT(decisions, 3);
    for (const schedule::Action& action : decision.actions) {
      placed += std::holds_alternative<schedule::PutAllocation>(action.change);
    }
    decision = planner.Continue(1, 1);
  }
  EXPECT_EQ(placed, 2) << "the host has room for two";
}

TEST(PlannerTest, ADecisionDoesNotGoOnOnceAHostHasChanged) {
  testing::ClusterMaker cluster;
  cluster.Host("h1");
  for (const char* app : {"blog", "mail"}) cluster.Up(app, R"({"web":{"image":"a"}})");
  schedule::Planner planner(cluster.view());
  EXPECT_FALSE(planner.Decide(1, 1).actions.empty());
  cluster.Host("h2");
  EXPECT_TRUE(planner.Continue(1, 1).actions.empty());
  EXPECT_EQ(planner.Decide(1).actions, schedule::Schedule(cluster.view(), 1).actions);
}

TEST(PlannerTest, AUserWhoMayReadOnlyEndpointsGetsAForecast) {
  testing::ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("shop", R"({"web":{"image":"a"}})");
  model::ClusterView view = cluster.view();
  view.UseEndpoints();
  const model::ClusterView future = schedule::Forecast(view, 1);
  EXPECT_EQ(future.apps().at(model::AppId("shop")).status->step,
            model::RolloutStatus::Step::kReady);
}

TEST(PlannerTest, AViewThatWasReplacedIsReadFromTheStart) {
  testing::ClusterMaker one;
  one.Host("h1");
  one.Up("shop", R"({"web":{"image":"a"}})");
  testing::ClusterMaker other;
  other.Host("h2");
  other.Up("mail", R"({"web":{"image":"a"}})");
  model::ClusterView view = one.view();
  schedule::Planner planner(view);
  EXPECT_EQ(planner.Decide(1).actions, schedule::Schedule(one.view(), 1).actions);
  view = other.view();
  EXPECT_EQ(planner.Decide(1).actions, schedule::Schedule(other.view(), 1).actions);
}

}  // namespace
}  // namespace keelson
