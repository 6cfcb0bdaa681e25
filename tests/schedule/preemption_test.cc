#include "cluster/schedule/preemption.h"

#include "absl/strings/str_format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

using keelson::testing::ClusterMaker;
using ::testing::SizeIs;

// A service that reserves processors, of which a host has two.
std::string Spec(double cpus, int priority, const std::string& more = "") {
  return absl::StrFormat(R"({"image":"a","x-priority":%d,%s"deploy":{"resources":)"
                         R"({"reservations":{"cpus":%g}}}})",
                         priority, more, cpus);
}

std::optional<schedule::Preemption> PreemptionFor(const ClusterMaker& cluster,
                                                  const std::string& name) {
  schedule::Placement placement(cluster.view());
  const model::AppId app(name);
  const auto& spec = cluster.view().apps().at(app).application()->services.at("main");
  return FindPreemption(cluster.view(), placement, app, schedule::ServiceOf("main", spec), {});
}

std::string Main(const std::string& spec) { return R"({"main":)" + spec + "}"; }

TEST(PreemptionTest, TheFewestGoAndOfThoseTheLeastImportant) {
  ClusterMaker cluster;
  for (const char* name : {"h1", "h2", "h3"}) cluster.Host(name);
  cluster.Up("a", Main(Spec(1.8, 30)));
  cluster.Settle();
  cluster.Up("b", Main(Spec(1.8, 20)));
  cluster.Settle();
  cluster.Up("c", absl::StrCat(R"({"x":)", Spec(0.9, 0), R"(,"y":)", Spec(0.9, 0), "}"));
  cluster.Settle();
  cluster.Up("shop", Main(Spec(1.5, 60)));
  const schedule::Preemption way = PreemptionFor(cluster, "shop").value();
  ASSERT_THAT(way.victims, SizeIs(1));
  EXPECT_EQ(cluster.view().tasks().at(way.victims[0]).allocation->app().str(), "b");
  EXPECT_EQ(way.victims[0].host, way.host);
}

TEST(PreemptionTest, NobodyGoesForAServiceThatIsHardlyMoreImportant) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("a", Main(Spec(1.8, 41)));
  cluster.Settle();
  cluster.Up("shop", Main(Spec(1.5, 50)));
  EXPECT_FALSE(PreemptionFor(cluster, "shop"));
  cluster.Up("shop", Main(Spec(1.5, 51)));
  EXPECT_EQ(PreemptionFor(cluster, "shop").value().host, "h1");
}

TEST(PreemptionTest, ContainersWithDataAndThoseOfEachHostStay) {
  for (const std::string more : {R"("volumes":[{"type":"volume","source":"v","target":"/d"}],)",
                                 R"("volumes":[{"type":"bind","source":"/srv","target":"/d"}],)"}) {
    ClusterMaker cluster;
    cluster.Host("h1");
    cluster.Up("a", Main(Spec(1.8, 0, more)));
    cluster.Settle();
    cluster.Up("shop", Main(Spec(1.5, 100)));
    EXPECT_FALSE(PreemptionFor(cluster, "shop")) << more;
  }
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("a", R"({"main":{"image":"a","x-priority":0,"deploy":{"mode":"global",
      "resources":{"reservations":{"cpus":1.8}}}}})");
  cluster.Settle();
  cluster.Up("shop", Main(Spec(1.5, 100)));
  EXPECT_FALSE(PreemptionFor(cluster, "shop"));
}

TEST(PreemptionTest, NobodyGoesWhereTheServiceMayNotBe) {
  ClusterMaker cluster;
  cluster.Host("h1");
  cluster.Up("a", Main(Spec(1.8, 0)));
  cluster.Settle();
  cluster.Settings("h1", {.availability = model::Availability::kCordoned});
  cluster.Up("shop", Main(Spec(1.5, 100)));
  EXPECT_FALSE(PreemptionFor(cluster, "shop"));
}

}  // namespace
}  // namespace keelson
