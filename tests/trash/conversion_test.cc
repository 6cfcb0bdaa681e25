// Conversions between one copy and two, beside the removal of volumes and mirrors.
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/control/volumes/moves.h"
#include "cluster/control/waits/rollout_wait.h"
#include "cluster/status/goals.h"
#include "tests/trash/trash_fixture.h"

namespace keelson::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RunningConversionTest : public TrashTest {
 protected:
  DataCluster::Result Up(int64_t copies) {
    control::DeployRequest request = sim_.Request("shop");
    request.package.copies = copies;
    KEELSON_AWAIT_VALUE(rollout, control::Deploy(sim_.context, std::move(request)));
    KEELSON_AWAIT_VALUE(result, control::WaitForDeployment(sim_.context, rollout, nullptr));
    if (!result.Verdict().ok()) co_return result.Verdict();
    co_return client::Done();
  }
  // Returns the `up` that waits for the conversion.
  DataCluster::Result BeginConversionTo(int64_t copies) {
    Do(sim_.Up(3 - copies));
    DataCluster::Result up = Up(copies);
    sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(60),
                                  [this] { return IsMoving(); });
    EXPECT_TRUE(IsMoving());
    return up;
  }
  bool IsMoving() { return FindMoveOf(sim_.rules.truth(), kRows).has_value(); }
  std::optional<std::string> Mirror() {
    return sim_.rules.truth().resources().volumes().at(kRows).mirror;
  }
};

TEST_F(RunningConversionTest, TheOppositeRequestEndsOnlyOnceItHolds) {
  agent::Detach(BeginConversionTo(1));
  Holder().Cut();
  control::DeployRequest request = sim_.Request("shop");
  request.package.copies = 2;
  ASSERT_EQ(Try(control::Deploy(sim_.context, request)), "OK");
  Pass(1);
  EXPECT_NE(status::Mirrored(sim_.rules.truth(), model::AppId("shop")),
            status::GoalState(status::Reached()));
  Holder().Restore();
  EXPECT_EQ(Try(Up(2)), "OK");
  EXPECT_FALSE(IsMoving());
  EXPECT_TRUE(Mirror());
}

TEST_F(RunningConversionTest, ACancelFailsTheRequestAndLastsBeyondTheNextChange) {
  auto up = BeginConversionTo(1);
  Do(control::CancelMove(sim_.admin(), kRows));
  EXPECT_NE(Try(std::move(up)), "OK");
  Do(control::Scale(sim_.context, model::AppId("shop"), {{"db", 1}}));
  Pass(30);
  EXPECT_TRUE(Mirror());
}

TEST_F(RunningConversionTest, TheMirrorThatItEmptiesDoesNotMove) {
  agent::Detach(BeginConversionTo(1));
  EXPECT_THAT(Try(sim_.Move(kRows, OtherHost())), HasSubstr("is moving"));
  Pass(30);
}

TEST_F(RunningConversionTest, TheMirrorThatItFillsIsNotRemoved) {
  agent::Detach(BeginConversionTo(2));
  const model::ClusterView& view = sim_.rules.truth();
  const std::string name = view.records().Of<model::Mirror>().begin()->first.name;
  EXPECT_THAT(Try(control::DiscardMirrorCopy(sim_.admin(), name, {}, control::Disposal::kPurge)),
              HasSubstr("holds the volume"));
  Pass(30);
}

TEST_F(TrashTest, AConversionTakesANewMirrorIfTheHostHasJustClosedTheEmptyOne) {
  World& world = sim_.cluster.world();
  Do(sim_.Up(2));
  EXPECT_EQ(Try(sim_.Down(control::Disposal::kTrash)), "OK");
  const Instant emptied = world.now();
  const int64_t last = Newest();
  Do(Undelete(kRows));
  ASSERT_TRUE(StartsWith(last));
  const model::ClusterView& view = sim_.rules.truth();
  const std::string empty = view.records().Of<model::Mirror>().begin()->first.name;

  // The host closes the mirror 30 s after it has become empty, and its report is late.
  world.RunUntil(emptied + std::chrono::seconds(28));
  Holder().Cut();
  auto up = sim_.Up(2);
  Pass(4);
  ASSERT_TRUE(FindMoveOf(view, kRows));
  Holder().Restore();

  Do(std::move(up));
  EXPECT_NE(view.resources().volumes().at(kRows).mirror.value_or(empty), empty);
  EXPECT_TRUE(sim_.data().Contains(kRows, last));
}

TEST_F(TrashTest, AConversionCreatesNoMirrorWhileItsReleaseIsNotReady) {
  Do(sim_.Up(1));
  control::DeployRequest request = sim_.Request("shop");
  request.package.copies = 2;
  request.package.application.services["web"] = model::ServiceSpec{.image = "broken:1"};
  Do(control::Deploy(sim_.context, request));
  for (int second = 0; second < 60; ++second) {
    ASSERT_THAT(sim_.rules.truth().records().Of<model::Mirror>(), IsEmpty());
    Pass(1);
  }
  Do(sim_.Up(2));
}

}  // namespace
}  // namespace keelson::sim
