// x-placement: services that run with, or apart from, others.
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

class NeighboursTest : public testing::DataFixture {
 protected:
  static std::string Rule(const char* kind, const char* entry) {
    return absl::StrCat(R"(,"neighbours":{")", kind, R"(":[")", entry, R"("]})");
  }
  void UpOther(const std::string& services) {
    cluster_.Up("other", "{" + services + "}");
    cluster_.Settle();
  }
};

TEST_F(NeighboursTest, AServiceWaitsForItsNeighbourOfAnotherApplicationAndFollowsIt) {
  Up(Service("sidekick", "", Rule("with", "other/db")));
  EXPECT_EQ(Waiting(), "h1, h2, h3 do not run other/db (x-placement.with)");
  UpOther(Service("db", "", On("h2")));
  EXPECT_EQ(HostOf("sidekick"), "h2");
  UpOther(Service("db", "", On("h3"), "newer"));
  EXPECT_EQ(HostOf("sidekick"), "h3");
}

TEST_F(NeighboursTest, AServiceKeepsRunningWhenItsNeighbourIsRemoved) {
  UpOther(Service("db", "", On("h2")));
  Up(Service("sidekick", "", Rule("with", "other/db")));
  cluster_.Down("other");
  cluster_.Settle();
  EXPECT_EQ(HostOf("sidekick"), "h2");
}

TEST_F(NeighboursTest, AConflictAlsoBindsTheServiceThatDoesNotNameIt) {
  UpOther(Service("db", "", On("h2") + Rule("apart", "*/batch-?")));
  Up(Service("batch-1", "", On("h2")));
  EXPECT_THAT(Waiting(), ::testing::HasSubstr("h2 has other/db (x-placement.apart)"));
}

TEST_F(NeighboursTest, ReplicasThatFillAllHostsCanStillBeUpdated) {
  const std::string keys = Rule("apart", "web") + R"(,"deploy":{"replicas":3})";
  Up(Service("web", "", keys));
  Up(Service("web", "", keys, "newer"));
  EXPECT_THAT(cluster_.ImagesOf("web"), ::testing::ElementsAre("newer", "newer", "newer"));
  EXPECT_THAT(cluster_.HostsOf("web"), ::testing::UnorderedElementsAre("h1", "h2", "h3"));
}

TEST_F(NeighboursTest, TheRulesHoldOverAThousandLossesOfHosts) {
  Up(absl::StrCat(Service("app-1", "", Rule("apart", "app-*")), ",",
                  Service("app-2", "", Rule("apart", "app-*")), ",",
                  Service("announcer", "", Rule("with", "app-1"))));
  for (int round = 0; round < 1000; ++round) {
    const std::string lost = HostOf(round * round % 7 < 2 ? "app-1" : "app-2");
    Lose(lost);
    cluster_.Return(lost);
    cluster_.Settle();
    ASSERT_THAT(lost, ::testing::StartsWith("h")) << round;
    ASSERT_NE(HostOf("app-1"), HostOf("app-2")) << round;
    ASSERT_EQ(HostOf("announcer"), HostOf("app-1")) << round;
  }
}

}  // namespace
}  // namespace keelson
