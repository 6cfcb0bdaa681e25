// Containers that run although the store does not know them.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr char kOld[] = R"({"web":{"image":"a:1"}})";
constexpr char kNew[] = R"({"web":{"image":"a:2"}})";

class AdoptionTest : public ::testing::Test {
 protected:
  // `before` is what the backup has; `after` ran when the store was lost.
  void Restore(const std::string& before, const std::string& after) {
    cluster_.Host("h1");
    cluster_.Host("h2");
    cluster_.Up("shop", after);
    cluster_.Settle();
    names_.clear();
    for (const auto& [name, container] : cluster_.view().tasks()) names_.push_back(name);
    if (before.empty()) {
      cluster_.ForgetApp("shop");
    } else {
      cluster_.Up("shop", before);
    }
    for (const model::TaskId& name : names_) cluster_.Forget(name);
  }

  testing::ClusterMaker cluster_;
  std::vector<model::TaskId> names_;
};

TEST_F(AdoptionTest, ANewerReleaseThanThatOfTheBackupGoesOnUntilTheDesiredStateChanges) {
  Restore(kOld, kNew);
  cluster_.Settle();
  EXPECT_THAT(cluster_.IdsOf("web"), ElementsAre(names_[0].allocation.str()));
  ASSERT_THAT(cluster_.StatusOf("shop").waiting, SizeIs(1));
  EXPECT_THAT(cluster_.StatusOf("shop").waiting[0].reason, HasSubstr("run `kvctl up`"));
  cluster_.Up("shop", kOld);
  cluster_.Settle();
  EXPECT_THAT(cluster_.ImagesOf("web"), ElementsAre("a:1"));
}

TEST_F(AdoptionTest, AnUnknownApplicationGoesOnAndIsTheSameOnceItIsBroughtAgain) {
  Restore("", kNew);
  cluster_.Settle();
  EXPECT_THAT(cluster_.IdsOf("web"), ElementsAre(names_[0].allocation.str()));
  cluster_.Up("shop", kNew);
  cluster_.Settle();
  EXPECT_THAT(cluster_.IdsOf("web"), ElementsAre(names_[0].allocation.str()))
      << "nothing was restarted";
  cluster_.Down("shop");
  cluster_.Settle();
  EXPECT_THAT(cluster_.IdsOf("web"), IsEmpty());
}

TEST_F(AdoptionTest, MoreContainersThanTheBackupWantsGoOnUntilAUserScalesTheService) {
  Restore(kNew, R"({"web":{"image":"a:2","deploy":{"replicas":3}}})");
  cluster_.Settle();
  EXPECT_THAT(cluster_.IdsOf("web"), SizeIs(3));
  cluster_.Want("shop", {.release = cluster_.last_release(), .attempt = 1});
  cluster_.Settle();
  EXPECT_THAT(cluster_.IdsOf("web"), SizeIs(1));
}

// A host that was away still knows of one that others have replaced.
TEST_F(AdoptionTest, OfAnExclusiveServiceOnlyTheOneThatRunsGoesOn) {
  constexpr char kExclusive[] = R"({"web":{"image":"a:1","x-exclusive":true}})";
  Restore(kExclusive, kExclusive);
  const model::TaskId& there = names_[0];
  const std::string other = there.host == "h1" ? "h2" : "h1";
  model::TaskStatus waits = *cluster_.view().tasks().at(there).status;
  waits.running = false;
  waits.health = model::Health::kNotReady;
  waits.phase = model::Phase::kPreparing;
  model::TaskStatus runs = *cluster_.view().tasks().at(there).status;
  runs.running = true;
  cluster_.Put(model::TaskStatusKey({other, model::AllocationId("shop-web-1-1")}), ToJson(waits));
  cluster_.Put(model::TaskStatusKey(there), ToJson(runs));
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("web"), ElementsAre(there.host));
}

}  // namespace
}  // namespace keelson
