#include "cluster/net/process/control_core.h"

#include <gmock/gmock.h>

#include "cluster/net/process/hand_over.h"

namespace keelson::net {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

std::string Line(std::string_view text) { return std::string(text); }

TEST(ControlCoreTest, EachStateIsAppliedAndAnswered) {
  ControlCore core;
  const ControlSteps steps = core.OnLine(1, "one");
  EXPECT_TRUE(steps.begins && steps.is_new);
  EXPECT_EQ(steps.apply, "one");
  EXPECT_THAT(core.OnApplied("done").answers, ElementsAre(Pair(1, "done")));
}

TEST(ControlCoreTest, StatesThatAreOvertakenAreLeftOutAndStillAnswered) {
  ControlCore core;
  core.OnLine(1, "one");
  EXPECT_FALSE(core.OnLine(1, "two").begins);
  EXPECT_FALSE(core.OnLine(2, "three").begins);
  const ControlSteps next = core.OnApplied("first");
  EXPECT_EQ(next.apply, "three");
  EXPECT_THAT(next.answers, ElementsAre(Pair(1, "first")));
  EXPECT_THAT(core.OnApplied("last").answers, ElementsAre(Pair(1, "last"), Pair(2, "last")));
}

TEST(ControlCoreTest, WhoServesIsNoState) {
  ControlCore core("me");
  const ControlSteps steps = core.OnLine(1, Line(kWho));
  EXPECT_FALSE(steps.begins);
  EXPECT_THAT(steps.answers, ElementsAre(Pair(1, "me")));
}

TEST(ControlCoreTest, AnEmptyLineAsksForTheLastAnswer) {
  ControlCore core;
  EXPECT_THAT(core.OnLine(1, "").answers, ElementsAre(Pair(1, "{}")));
  core.OnLine(1, "one");
  core.OnApplied("done");
  EXPECT_THAT(core.OnLine(2, "").answers, ElementsAre(Pair(2, "done")));
}

TEST(ControlCoreTest, TheStateOfTheLastRunIsAnsweredToNobodyAndNotKeptAgain) {
  ControlCore core;
  const ControlSteps steps = core.OnLine(0, "kept");
  EXPECT_TRUE(steps.begins);
  EXPECT_FALSE(steps.is_new);
  EXPECT_THAT(core.OnApplied("done").answers, IsEmpty());
}

TEST(ControlCoreTest, LeavesOnlyOnceItsSuccessorHasTakenOver) {
  ControlCore core;
  EXPECT_EQ(core.OnLine(5, Line(kTakeOver)).give_sockets, 5);
  EXPECT_FALSE(core.OnLine(6, Line(kTaken)).leave) << "that is somebody else";
  EXPECT_TRUE(core.OnLine(5, Line(kTaken)).leave);
  EXPECT_EQ(core.phase(), ControlCore::Phase::kLeaving);
}

TEST(ControlCoreTest, HasOneSuccessorAtATime) {
  ControlCore core;
  core.OnLine(5, Line(kTakeOver));
  EXPECT_EQ(core.OnLine(6, Line(kTakeOver)).give_sockets, 0);
  EXPECT_TRUE(core.OnLine(5, Line(kTaken)).leave);
}

TEST(ControlCoreTest, GoesOnServingIfItsSuccessorDies) {
  ControlCore core;
  core.OnLine(5, Line(kTakeOver));
  core.OnGone(5);
  EXPECT_EQ(core.phase(), ControlCore::Phase::kServing);
  EXPECT_FALSE(core.OnLine(5, Line(kTaken)).leave);
  EXPECT_TRUE(core.OnLine(1, "state").begins);
}

}  // namespace
}  // namespace keelson::net
