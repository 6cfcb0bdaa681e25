// Ports whose outer number the compose file leaves open.
#include "cluster/control/deploy/plan.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class PortAssignmentTest : public ControlTest {
 protected:
  int64_t NumberOf(const std::string& service) {
    const StoredApplication stored = Value(ReadApplication(context_, shop_));
    return stored.DesiredRelease()->application.services.at(service)->ports[0].assigned.value_or(0);
  }
};

TEST_F(PortAssignmentTest, APortGetsThePlannedNumberAndKeepsItOverAnUpdate) {
  const compose::Package first = Shop(R"("web":{"image":"good:1","ports":[{"target":80}]})");
  const Plan plan = Value(PlanDeployment(context_, {.package = first}));
  Up(first);
  const int64_t number = NumberOf("web");
  EXPECT_GE(number, 30000);
  ASSERT_EQ(plan.ports.size(), 1);
  EXPECT_EQ(plan.ports[0].published.number, number);
  Up(Shop(R"("web":{"image":"good:2","ports":[{"target":80}]})"));
  EXPECT_EQ(NumberOf("web"), number);
}

TEST_F(PortAssignmentTest, ARangeGivesANumberThatIsFree) {
  Up(Shop(R"("a":{"image":"good:1","ports":[{"published":"8000-8001","target":80}]},)"
          R"("b":{"image":"good:1","ports":[{"published":8000,"target":80}]})"));
  EXPECT_EQ(NumberOf("a"), 8001);
}

TEST_F(PortAssignmentTest, ARangeWithoutAFreeNumberIsRefused) {
  const std::string service = R"({"image":"good:1","ports":[{"published":"80-81","target":80}]})";
  const compose::Package package =
      Shop(R"("a":)" + service + R"(,"b":)" + service + R"(,"c":)" + service);
  EXPECT_THAT(std::string(Await(Deploy(context_, {.package = package})).status().message()),
              HasSubstr("c: all ports from 80 to 81 are in use"));
}

}  // namespace
}  // namespace keelson::control
