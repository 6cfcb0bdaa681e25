// The scheduler leader lists all problems every second, even during the worst outage.
#include <algorithm>
#include <ctime>
#include <limits>

#include "absl/strings/str_cat.h"
#include "cluster/model/mirror.h"
#include "cluster/status/problem.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

// Each has a service that is down, a route, a port and a mirrored volume on a lost host.
void AddBrokenApplications(View& view, int from, int to) {
  model::ApplicationSpec application = Packed("x-ports: [www.a.example:80]").value();
  model::ServiceSpec web = *application.services.at("web");
  for (int i = from; i < to; ++i) {
    const std::string name = absl::StrCat("app", i);
    const model::AppId app(name);
    web.routes.at(0).host = name + ".example";
    application.name = app;
    application.services["web"] = web;
    view.Deploy(application);
    view.Put(model::PortKey({{10'000 + i, "tcp"}}), ToJson(model::PortClaim{app, "web"}));
    model::Mirror mirror;
    mirror.app = app;
    mirror.primary = "h1";
    mirror.formatted = true;
    view.Store({name}, mirror);
    view.Put(model::VolumeKey(name + "_rows"),
             ToJson(model::Volume{
                 .host = "h1", .owner = {{app, "web"}, 1}, .generation = 1, .mirror = name}));
  }
}

// The least CPU time of several runs hardly depends on the load of the machine.
double MillisecondsForProblems(const View& view) {
  std::clock_t least = std::numeric_limits<std::clock_t>::max();
  for (int run = 0; run < 5; ++run) {
    const std::clock_t start = std::clock();
    EXPECT_GE(status::ProblemsOf(view, 0).size(), 3 * view.apps().size());
    least = std::min(least, std::clock() - start);
  }
  return 1000.0 * static_cast<double>(least) / CLOCKS_PER_SEC;
}

TEST(ProblemsCostTest, TenTimesAsManyApplicationsCostAtMostThirtyTimesAsMuch) {
  View view;
  AddBrokenApplications(view, 0, 200);
  const double few = MillisecondsForProblems(view);
  AddBrokenApplications(view, 200, 2000);
  const double many = MillisecondsForProblems(view);
  RecordProperty("milliseconds", absl::StrCat(few, " for 200, ", many, " for 2000"));
  EXPECT_LE(many, 30 * few);
}

}  // namespace
}  // namespace keelson::edge
