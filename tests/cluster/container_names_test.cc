// How a slot's name passes between its containers, and how a successor waits for its predecessor.
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class ContainerNamesTest : public testing::ContainersFixture {
 protected:
  const model::Allocation first_ = Web("a", R"({"image":"nginx"})");
  const model::Allocation second_ = Web("b", R"({"image":"nginx"})");
};

TEST_F(ContainerNamesTest, AContainerThatOutlivesItsSuccessorGetsItsNameBack) {
  Want({first_});
  const std::string id = engine_.Find(kWeb)->id;
  Want({first_, second_});
  ASSERT_NE(engine_.Find(id)->name, kWeb);
  Want({first_});
  EXPECT_EQ(engine_.Find(id)->name, kWeb);
  EXPECT_EQ(engine_.Find(id)->starts, 1);
}

TEST_F(ContainerNamesTest, AFailureToRestoreTheNameLeavesTheContainerReadyAndIsRetried) {
  Want({first_});
  Run(absl::Seconds(2));
  const std::string id = engine_.Find(kWeb)->id;
  Want({first_, second_});
  engine_.FailNext("POST /containers/" + id + "/rename", {500, R"({"message":"no"})"});
  Want({first_});
  EXPECT_NE(engine_.Find(id)->name, kWeb);
  EXPECT_TRUE(states_["a"].ready());
  containers_->Resync();
  Run();
  EXPECT_EQ(engine_.Find(id)->name, kWeb);
}

TEST_F(ContainerNamesTest, AContainerIsNotRenamedWhileItIsBeingRemoved) {
  Want({first_});
  const std::string id = engine_.Find(kWeb)->id;
  engine_.HoldRemovals();
  Want({});
  Want({second_});
  Run(absl::Seconds(1));
  EXPECT_EQ(engine_.Find(id)->name, kWeb);
  engine_.FinishRemovals();
  Run(absl::Seconds(1));
  EXPECT_EQ(states_["b"].phase, model::Phase::kRunning);
}

TEST_F(ContainerNamesTest, AStopEndsTheWaitForAFormerWriter) {
  const std::string spec =
      R"({"image":"nginx","volumes":[{"type":"volume","source":"rows","target":"/a"}]})";
  model::Allocation writer = Web("a", spec);
  writer.volumes["rows"] = {};
  writer.container_hash = "hash";
  writer.new_volumes["rows"] = {.generation = 1};
  model::Allocation successor = writer;
  successor.id = Id("b");
  Want({writer});
  Run(absl::Seconds(2));
  Want({writer, successor});
  Run(absl::Seconds(2));
  ASSERT_THAT(states_["b"].message, ::testing::HasSubstr("writes to the same data"));
  ASSERT_EQ(states_["b"].phase, model::Phase::kStarting);
  successor.stopped = true;
  Want({writer, successor});
  Run(absl::Seconds(1));
  EXPECT_EQ(states_["b"].phase, model::Phase::kStopped);
  EXPECT_EQ(states_["b"].message, "");
}

}  // namespace
}  // namespace keelson
