#include "cluster/agent/tasks/desired_allocations.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"
#include "tests/cluster/fake_host.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class DesiredAllocationsTest : public ::testing::Test {
 protected:
  // The state of an agent that starts now.
  agent::DesiredAllocations Start(const std::string& boot) {
    const agent::AgentLog log([this](auto, auto, const JsonObject&) { ++warnings_; });
    return {host_.loop, host_.workers, host_.disk, {"h1", path_, boot, log}};
  }
  void Pass() const { host_.Advance(absl::Seconds(1)); }

  // A cluster with one container, which this host has been told to run.
  void DesireOne(agent::DesiredAllocations& desired) {
    cluster_.Host("h1");
    cluster_.Up("shop", R"({"web":{"image":"nginx","environment":{"A":"b"}}})");
    cluster_.Settle();
    ASSERT_TRUE(desired.Update(cluster_.view(), kStore));
    id_ = desired.local().allocations.begin()->first;
  }

  static constexpr model::StoreEpoch kStore{.cluster = 7, .revision = 100};
  testing::ClusterMaker cluster_;
  model::AllocationId id_;
  std::string path_ = "/data/plan.json";
  testing::FakeHost host_;
  int warnings_ = 0;
};

TEST_F(DesiredAllocationsTest, TheNextAgentKnowsWhatThisHostWasToRun) {
  testing::ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("shop", R"({"web":{"image":"nginx","environment":{"A":"b"}}})");
  cluster.Settle();
  agent::DesiredAllocations desired = Start("boot 1");
  EXPECT_TRUE(desired.Update(cluster.view(), kStore));
  EXPECT_FALSE(desired.Update(cluster.view(), kStore));
  desired.SetSubnet(3);
  Pass();
  const agent::DesiredAllocations next = Start("boot 1");
  EXPECT_EQ(next.local().subnet, 3);
  ASSERT_EQ(next.local().allocations.size(), 1u);
  const model::Allocation& kept = next.local().allocations.begin()->second;
  EXPECT_EQ(kept.service(), "web");
  EXPECT_EQ(model::EncodeText(kept.spec), R"({"image":"nginx","environment":{"A":"b"}})");
}

TEST_F(DesiredAllocationsTest, WhatRanIsKnownAfterARestartOfTheMachine) {
  agent::DesiredAllocations desired = Start("boot 1");
  desired.SetStatus(model::AllocationId("a"), model::TaskStatus{.phase = model::Phase::kRunning,
                                                                .health = model::Health::kReady});
  desired.SetStatus(model::AllocationId("job"), model::TaskStatus{.phase = model::Phase::kRunning});
  desired.SetStatus(model::AllocationId("job"),
                    model::TaskStatus{.phase = model::Phase::kComplete});
  Pass();
  EXPECT_FALSE(Start("boot 1").rebooted());
  const agent::DesiredAllocations next = Start("boot 2");
  EXPECT_TRUE(next.rebooted());
  EXPECT_THAT(next.local().running, ElementsAre(model::AllocationId("a")));
  EXPECT_THAT(next.local().ready, ElementsAre(model::AllocationId("a")));
}

TEST_F(DesiredAllocationsTest, WhatTheStoreTakesOffItsListIsNoLongerToRun) {
  agent::DesiredAllocations desired = Start("boot 1");
  DesireOne(desired);
  EXPECT_TRUE(desired.Update({}, {.cluster = 7, .revision = 101}));
  EXPECT_THAT(desired.local().allocations, IsEmpty());
}

TEST_F(DesiredAllocationsTest,
       WhatAStoreThatWasRestoredDoesNotKnowStaysUntilItIsListedAndTakenOff) {
  for (const model::StoreEpoch& restored :
       {model::StoreEpoch{.cluster = 8, .revision = 500}, {.cluster = 7, .revision = 40}}) {
    path_ = "/data/" + std::to_string(restored.cluster);
    cluster_ = {};
    agent::DesiredAllocations desired = Start("boot 1");
    DesireOne(desired);
    EXPECT_FALSE(desired.Update({}, restored));
    EXPECT_THAT(desired.local().orphaned, ElementsAre(id_));
    Pass();
    agent::DesiredAllocations next = Start("boot 1");
    EXPECT_FALSE(next.Update({}, restored)) << "also after a restart of the agent";
    EXPECT_FALSE(next.Update(cluster_.view(), restored));
    EXPECT_THAT(next.local().orphaned, IsEmpty());
    EXPECT_TRUE(next.Update({}, restored));
    EXPECT_THAT(next.local().allocations, IsEmpty());
    Pass();  // both have written what they had to
  }
}

TEST_F(DesiredAllocationsTest, WhatAnOldBackupWantsDoesNotRunBesideWhatItHasForgotten) {
  agent::DesiredAllocations desired = Start("boot 1");
  DesireOne(desired);
  testing::ClusterMaker old;
  old.Host("h1");
  old.Up("other", "{}");
  old.Up("shop", R"({"web":{"image":"nginx:1"}})");
  old.Settle();
  ASSERT_NE(old.IdsOf("web")[0], id_.str());
  EXPECT_FALSE(desired.Update(old.view(), {.cluster = 8, .revision = 9}));
  EXPECT_EQ(desired.local().allocations.begin()->first, id_);
}

TEST_F(DesiredAllocationsTest, AServiceOfAnOldBackupDoesNotStartOnTheVolumeOfAnOrphan) {
  const std::string spec =
      R"(":{"image":"a","volumes":[{"type":"volume","source":"rows","target":"/d"}]}})";
  testing::ClusterMaker old;
  for (auto [cluster, name] : {std::pair(&cluster_, "renamed"), std::pair(&old, "db")}) {
    cluster->Host("h1");
    cluster->Up("shop", "{\"" + (name + spec));
    cluster->Settle();
  }
  agent::DesiredAllocations desired = Start("boot 1");
  ASSERT_TRUE(desired.Update(cluster_.view(), kStore));
  EXPECT_FALSE(desired.Update(old.view(), {.cluster = 8, .revision = 9}));
}

TEST_F(DesiredAllocationsTest, AServiceOfAnOldBackupKeepsOffTheVolumeOfAnAdoptedOneUntilTheNextUp) {
  const std::string spec =
      R"(":{"image":"a","volumes":[{"type":"volume","source":"rows","target":"/d"}]})";
  const std::string both = "{\"renamed" + spec + ",\"db" + spec + "}";
  cluster_.Host("h1");
  cluster_.Up("shop", "{\"renamed" + spec + "}");
  cluster_.Settle();
  const model::TaskId renamed = cluster_.view().tasks().begin()->first;
  agent::DesiredAllocations desired = Start("boot 1");
  ASSERT_TRUE(desired.Update(cluster_.view(), kStore));
  cluster_.Up("shop", both);
  cluster_.Settle();
  cluster_.Forget(renamed);
  cluster_.Settle();
  ASSERT_TRUE(cluster_.view().tasks().at(renamed).allocation->adopted);
  EXPECT_FALSE(desired.Update(cluster_.view(), kStore));
  cluster_.Up("shop", both);
  cluster_.Settle();
  EXPECT_TRUE(desired.Update(cluster_.view(), kStore));
  EXPECT_EQ(desired.local().allocations.size(), 2U);
}

TEST_F(DesiredAllocationsTest, AnAdoptedContainerGetsTheTimeoutOfAStop) {
  agent::DesiredAllocations desired = Start("boot 1");
  DesireOne(desired);
  const model::TaskId task = cluster_.view().tasks().begin()->first;
  model::Allocation adopted = *cluster_.view().tasks().at(task).allocation;
  adopted.adopted.emplace();
  adopted.stopped = true;
  adopted.stop_timeout = 300;
  cluster_.Put(model::AllocationKey(task), model::ToJson(adopted));
  ASSERT_TRUE(desired.Update(cluster_.view(), kStore));
  EXPECT_EQ(desired.local().allocations.at(id_).stop_timeout, 300);
}

TEST_F(DesiredAllocationsTest, WhatAnOldBackupKnowsGoesOnBesideItsSuccessorThatItHasForgotten) {
  agent::DesiredAllocations desired = Start("boot 1");
  DesireOne(desired);
  const model::ClusterView backup = cluster_.view();
  cluster_.Up("shop", R"({"web":{"image":"nginx:2"}})");
  cluster_.Step();
  ASSERT_TRUE(desired.Update(cluster_.view(), kStore));
  ASSERT_EQ(desired.local().allocations.size(), 2) << "the old one goes once the new one is ready";
  EXPECT_FALSE(desired.Update(backup, {.cluster = 8, .revision = 500}));
  EXPECT_EQ(desired.local().allocations.size(), 2);
  EXPECT_EQ(desired.local().orphaned.size(), 1);
}

TEST_F(DesiredAllocationsTest, ADamagedFileIsReportedAndIgnored) {
  ASSERT_TRUE(host_.disk.Write(path_, R"({"subnet":3,"alloc)", {}).ok());
  EXPECT_EQ(Start("boot 1").local().subnet, 0);
  EXPECT_EQ(warnings_, 1);
}

TEST_F(DesiredAllocationsTest, AFullDiskIsReportedAndKeepsThePreviousFile) {
  agent::DesiredAllocations desired = Start("boot 1");
  desired.SetSubnet(3);
  Pass();
  host_.disk.SetFull(true);
  desired.SetSubnet(4);
  Pass();
  EXPECT_EQ(warnings_, 1);
  EXPECT_EQ(Start("boot 1").local().subnet, 3);
}

TEST_F(DesiredAllocationsTest, TheStateIsSavedOnceAFullDiskHasSpaceAgain) {
  agent::DesiredAllocations desired = Start("boot 1");
  host_.disk.SetFull(true);
  desired.SetSubnet(4);
  Pass();
  host_.disk.SetFull(false);
  Pass();
  Pass();
  EXPECT_EQ(Start("boot 1").local().subnet, 4);
}

TEST_F(DesiredAllocationsTest, AFlushIncludesAChangeThatCameDuringAnEarlierWrite) {
  agent::DesiredAllocations desired = Start("boot 1");
  desired.SetSubnet(3);
  agent::Detach(desired.Flush());
  desired.SetSubnet(4);
  ASSERT_TRUE(host_.Finish(desired.Flush()).ok());
  EXPECT_EQ(Start("boot 1").local().subnet, 4);
}

TEST_F(DesiredAllocationsTest, AnAllocationThatBecomesUnreadableKeepsItsLocalCopy) {
  agent::DesiredAllocations desired = Start("boot 1");
  DesireOne(desired);
  model::ClusterView view;
  const std::string damaged = "[]";
  ASSERT_FALSE(view.Apply(model::AllocationKey({"h1", id_}), &damaged, 1).ok());
  EXPECT_FALSE(desired.Update(view, kStore));
  EXPECT_TRUE(desired.local().allocations.contains(id_));
}

TEST_F(DesiredAllocationsTest, AnUnreadableAllocationWithoutALocalCopyIsListedAsSuch) {
  agent::DesiredAllocations desired = Start("boot 1");
  const model::AllocationId id("shop-web-1-a");
  cluster_.PutUnreadable(model::AllocationKey({"h1", id}), "[]");
  EXPECT_TRUE(desired.Update(cluster_.view(), kStore));
  EXPECT_THAT(desired.unreadable(), ElementsAre(id));
}

TEST_F(DesiredAllocationsTest, AChangedSpecOfAKeptAllocationIsFollowed) {
  agent::DesiredAllocations desired = Start("boot 1");
  DesireOne(desired);
  model::Allocation changed = desired.local().allocations.at(id_);
  model::ServiceSpec spec = *changed.spec;
  spec.proxy_protocol = true;
  changed.spec = spec;
  cluster_.Put(model::AllocationKey(changed.task()), model::ToJson(changed));
  EXPECT_TRUE(desired.Update(cluster_.view(), kStore));
  EXPECT_TRUE(desired.local().allocations.at(id_).spec->proxy_protocol);
}

}  // namespace
}  // namespace keelson
