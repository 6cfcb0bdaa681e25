// Conversions between one copy and two, beside the removal of volumes and mirrors.
#include "cluster/control/volumes/mirrors.h"
#include "tests/trash/trash_fixture.h"

namespace keelson::sim {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

TEST_F(TrashTest, AMirrorIsNotRemovedWhileAConversionFillsIt) {
  Do(sim_.Up(1));
  agent::Detach(sim_.Up(2));
  const model::ClusterView& view = sim_.rules.truth();
  sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(60),
                                [&] { return FindMoveOf(view, kRows).has_value(); });
  ASSERT_TRUE(FindMoveOf(view, kRows));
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
