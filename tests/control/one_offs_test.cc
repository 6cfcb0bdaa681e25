// `rollout undo` runs no earlier version of a migration.
#include "cluster/control/deploy/releases.h"
#include "cluster/control/waits/service_wait.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class OneOffsTest : public ControlTest {
 protected:
  static compose::Package Migrated(const std::string& image, const std::string& more = "") {
    return Shop(absl::StrCat(
        R"("migrate":{"image":")", image, "\"", more, R"(},"web":{"image":")", image,
        R"(","depends_on":{"migrate":{"condition":"service_completed_successfully"}}})"));
  }
  // Waits for the migration to start, and ends it.
  void EndMigration(int64_t code) {
    const auto runs_it = [](const auto& host) {
      const auto* const found = host->engine().Find("shop-migrate-1");
      return found != nullptr && found->status == "running";
    };
    RunUntil([&] { return std::ranges::any_of(hosts_, runs_it); });
    for (const auto& host : hosts_) {
      if (runs_it(host)) host->End(host->engine().Find("shop-migrate-1")->id, code);
    }
  }
  RolloutOutcome DeployWith(compose::Package package, int64_t code) {
    const Rollout rollout =
        Value(Deploy(context_, {.package = std::move(package), .roll_back = false}));
    EndMigration(code);
    return Finish(rollout);
  }
};

TEST_F(OneOffsTest, AMigrationThatHasCompletedStaysCompleted) {
  DeployWith(Migrated("good:1"), 0);
  DeployWith(Migrated("good:2"), 0);
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, ElementsAre(HasSubstr("migrate stays on release 2")));
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(OneOffsTest, AMigrationThatHasFailedIsLeftOut) {
  DeployWith(Migrated("good:1"), 0);
  EXPECT_NE(DeployWith(Migrated("good:2"), 1), RolloutOutcome::kSucceeded);
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, ElementsAre(HasSubstr("migrate is left out")));
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(OneOffsTest, AMigrationThatStillRunsGoesOn) {
  DeployWith(Migrated("good:1"), 0);
  Value(Deploy(context_, {.package = Migrated("good:2")}));
  Value(WaitForServices(context_, Value(ListReleases(context_, shop_)).latest,
                        {{"migrate", model::Dependency::Condition::kHealthy}}));
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, ElementsAre(HasSubstr("migrate stays on release 2")));
  EndMigration(0);
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
}

TEST_F(OneOffsTest, AMigrationThatHasNotBegunIsTakenBack) {
  const auto shop = [](const std::string& image, const std::string& db) {
    compose::Package package =
        Migrated(image, R"(,"depends_on":{"db":{"condition":"service_healthy"}})");
    package.application.services["db"] = Web(db).application.services.at("web");
    return package;
  };
  DeployWith(shop("good:1", "good:1"), 0);
  Finish(Deploy(context_, {.package = shop("good:2", "broken:1"), .roll_back = false}));
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, IsEmpty());
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("db good:1", "web good:1"));
}

TEST_F(OneOffsTest, AServiceThatAsksForTheRollbackRunsAgain) {
  const std::string asks = R"(,"deploy":{"update_config":{"failure_action":"rollback"}})";
  DeployWith(Migrated("good:1", asks), 0);
  DeployWith(Migrated("good:2", asks), 0);
  const Rollback rollback = Value(RollBack(context_, shop_));
  EXPECT_THAT(rollback.notes, IsEmpty());
  EndMigration(0);
  EXPECT_EQ(Finish(rollback.rollout), RolloutOutcome::kSucceeded);
}

}  // namespace
}  // namespace keelson::control
