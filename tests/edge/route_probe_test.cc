// A route serves only after the host of each ready container has probed its port.
#include "cluster/ingress/host_plan.h"
#include "cluster/ingress/routes.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

class RouteProbeTest : public ::testing::Test {
 protected:
  static constexpr char kName[] = "www.a.example";
  static constexpr model::Millis kDay = 86'400'000;

  RouteProbeTest() {
    view_.Put(model::LiveKey("h1"), "");
    view_.Deploy(shop_);
    view_.Store({kName}, ingress::DecideRoutes(view_).at(kName).value().record);
    view_.Store({kName},
                model::Certificate{.for_hosts = model::SealedValue(), .expires = 90 * kDay});
    Probe();
  }
  void AddReadyContainer() {
    model::Allocation allocation;
    allocation.slot = {{shop_.name, "web"}, 1};
    allocation.host = "h1";
    allocation.id = model::AllocationId::New(allocation.slot, "h1", view_.revision());
    allocation.spec = shop_.services.at("web");
    view_.ApplyOwn(allocation, view_.revision() + 1);
    const model::TaskStatus ready{.slot = allocation.slot,
                                  .phase = model::Phase::kRunning,
                                  .running = true,
                                  .health = model::Health::kReady,
                                  .address = "10.1.0.2"};
    view_.Put(model::TaskStatusKey(allocation.task()), ToJson(ready));
  }
  void Probe(const std::set<std::string>& refused = {}) {
    view_.Store(
        {.scope = "h1"},
        model::IngressReport{.revision = view_.revision(),
                             .refused = refused,
                             .probed = ingress::PlanFor(view_, "h1").routes.at(0).probe_ids});
  }
  std::string Verdict(model::Millis now = 0) const {
    const auto problem = RouteStatesOf(view_, std::nullopt, now).at(0).problem;
    return problem ? problem->message : "serves";
  }

  const model::ApplicationSpec shop_ = Packed("x-ports: [www.a.example:80]").value();
  View view_;
};

TEST_F(RouteProbeTest, AContainerThatIsReadyBeforeItsProbeKeepsTheRoutePending) {
  AddReadyContainer();
  EXPECT_THAT(Verdict(), HasSubstr("h1 has not checked port 80 of web"));
  Probe();
  EXPECT_EQ(Verdict(), "serves");
}

TEST_F(RouteProbeTest, ARouteThatARestoreHasLostIsReportedWhileItsContainerRuns) {
  const model::ApplicationSpec blog = Packed("x-ports: [blog.example:80]", "blog").value();
  model::Allocation allocation;
  allocation.slot = {{blog.name, "web"}, 1};
  allocation.host = "h1";
  allocation.id = model::AllocationId::New(allocation.slot, "h1", view_.revision());
  allocation.spec = blog.services.at("web");
  allocation.adopted = model::Adoption();
  view_.ApplyOwn(allocation, view_.revision() + 1);
  const auto states = RouteStatesOf(view_, blog.name, 0);
  ASSERT_EQ(states.size(), 1);
  EXPECT_THAT(states[0].problem.value_or(model::RouteProblem()).message,
              HasSubstr("run `kvctl up` for blog"));
}

TEST_F(RouteProbeTest, TheProbeOfAFormerContainerAtTheSameAddressDoesNotCount) {
  AddReadyContainer();
  Probe();
  AddReadyContainer();
  EXPECT_THAT(Verdict(), HasSubstr("has not checked"));
}

TEST_F(RouteProbeTest, TheWarningOfACertificateDoesNotHideAClosedPort) {
  AddReadyContainer();
  Probe({kName});
  EXPECT_THAT(Verdict(80 * kDay), HasSubstr("does not listen on port 80"));
}

TEST_F(RouteProbeTest, AnOlderAgentNeedNotListItsProbes) {
  AddReadyContainer();
  view_.Store({.scope = "h1"}, model::IngressReport{.revision = view_.revision()});
  EXPECT_EQ(Verdict(), "serves");
}

}  // namespace
}  // namespace keelson::edge
