// A completed container stays on its host when its volume moves.
#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/control/waits/rollout_wait.h"
#include "tests/trash/trash_fixture.h"

namespace keelson::sim {
namespace {

class MovedOneOffTest : public TrashTest {
 protected:
  MovedOneOffTest() {
    model::ApplicationSpec& spec = request_.package.application;
    model::ServiceSpec once = *spec.services.at("db");
    once.restart = model::Restart();
    spec.services = {{"db", once}};
    request_.package.copies = 1;
    Do(control::WaitForRollout(sim_.context,
                               sim_.Await(control::Deploy(sim_.context, request_)).value()));
    first_host_ = &Holder();
    first_host_->End(first_host_->engine().Find("shop-db-1")->id, 0);
    Pass(3);
    Do(sim_.Move(kRows, OtherHost()));
  }
  auto RemoveOldCopy() {
    return control::RemoveVolumes(sim_.admin(), {kRows}, first_host_->name());
  }

  control::DeployRequest request_ = MirroredCluster::Request("shop");
};

TEST_F(MovedOneOffTest, ThePlanNamesTheHostOfTheValidCopy) {
  ASSERT_NE(&Holder(), first_host_);
  const control::Plan plan = sim_.Await(control::PlanDeployment(sim_.context, request_)).value();
  ASSERT_EQ(plan.volumes.size(), 1U);
  EXPECT_EQ(plan.volumes.front().host, Holder().name());
}

TEST_F(MovedOneOffTest, TheAdvisedRestartFreesTheOutdatedCopy) {
  const auto in_use = sim_.Await(RemoveOldCopy()).value().in_use;
  ASSERT_TRUE(in_use.has_value());
  EXPECT_THAT(control::VolumeInUseError(*in_use).ToString(),
              ::testing::HasSubstr("`kvctl restart -p shop db`"));
  Do(control::RestartServices(sim_.context, model::AppId("shop"), {"db"}));
  Pass(20);
  EXPECT_FALSE(sim_.Await(RemoveOldCopy()).value().in_use.has_value());
  EXPECT_TRUE(first_host_->engine().volumes().empty());
}

}  // namespace
}  // namespace keelson::sim
