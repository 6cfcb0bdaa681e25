// Beside many applications, a deployment reads little of them, and still runs all checks.
#include "cluster/control/deploy_view.h"

#include "cluster/model/codec.h"
#include "cluster/model/ingress_records.h"
#include "cluster/model/ownership.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class DeployViewTest : public ControlTest {
 protected:
  static compose::Package Database(const std::string& app, const std::string& volume,
                                   const std::string& image = "good:1") {
    compose::Package package = Shop(absl::StrCat(R"("db":{"image":")", image,
                                                 R"(","volumes":[{"type":"volume","source":")",
                                                 volume, R"(","target":"/d"}]})"));
    package.application.name = AppId(app);
    package.application.volumes[volume];
    return package;
  }
  void AddIdleApplications(int count) {
    model::Release release{.number = 1, .application = Web("good:1", 0).application};
    AppId& app = release.application.name;
    for (int i = 0; i < count; ++i) {
      app = AppId(absl::StrCat("idle", i));
      Store(release);
    }
    RunUntil([&] { return FindRolloutStatus(rules_.truth(), app) != nullptr; });
  }
  void Store(const model::Release& release) {
    const AppId& app = release.application.name;
    client::Txn txn;
    txn.Then(client::Op::Put(model::ReleaseKey(app, 1), ToJson(release)))
        .Then(client::Op::Put(model::DesiredStateKey(app),
                              ToJson(model::DesiredState{.release = 1})));
    Value(client_.kv().CommitAsync(txn));
  }
  size_t BytesOfUp(compose::Package package) {
    way_->received_bytes = 0;
    const Rollout rollout = Value(Deploy(context_, {.package = std::move(package)}));
    EXPECT_EQ(Value(WaitForDeployment(context_, rollout)).Verdict(), absl::OkStatus());
    return way_->received_bytes;
  }
  std::string RefusalOf(compose::Package package) {
    return Await(Deploy(context_, {.package = std::move(package)})).status().ToString();
  }
};

TEST_F(DeployViewTest, AnUpdateBeside200ApplicationsDownloadsAtMostTwiceAsMuch) {
  Up(Database("shop", "rows"));
  const size_t alone = BytesOfUp(Database("shop", "rows", "good:2"));
  AddIdleApplications(200);
  EXPECT_LE(BytesOfUp(Database("shop", "rows")), 2 * alone);
}

TEST_F(DeployViewTest, AFirstDeploymentReadsOnlyTheClaimsOfOthers) {
  const size_t alone = BytesOfUp(Database("shop", "rows"));
  AddIdleApplications(200);
  way_->received_bytes = 0;
  Value(client_.kv().GetAsync(client::KeyRange::Prefix(model::Claims::kKeys)));
  const size_t claims = way_->received_bytes;
  EXPECT_LE(BytesOfUp(Database("blog", "posts")), 2 * alone + claims);
}

TEST_F(DeployViewTest, ASecondWriterIsRefused) {
  Up(Database("shop", "rows"));
  AddIdleApplications(25);
  EXPECT_THAT(RefusalOf(Database("blog", "rows")), HasSubstr("shop/db writes to the volume rows"));
}

TEST_F(DeployViewTest, AWriterThatTheSchedulerHasNotSeenCounts) {
  AddIdleApplications(25);
  cluster_.world().RunUntil(cluster_.world().now() + std::chrono::seconds(5), nullptr);
  for (const auto& host : hosts_) WhenIdle(*host).KillAgent();
  Store({.number = 1, .application = Database("idle17a", "rows").application});
  EXPECT_THAT(RefusalOf(Database("blog", "rows")), HasSubstr("idle17a/db writes to the volume"));
}

TEST_F(DeployViewTest, AViewThatMissesAWriterStartsNoSecondOne) {
  DeployRequest request{.package = Database("blog", "rows")};
  AddIdleApplications(25);
  request.recent_view =
      std::make_shared<model::ClusterView>(Value(ReadForDeployment(context_, request.package)));
  Up(Database("shop", "rows"));
  const Rollout rollout = Value(Deploy(context_, request));
  EXPECT_THAT(Value(WaitForDeployment(context_, rollout)).Verdict().ToString(),
              HasSubstr("the volume rows belongs to shop"));
  EXPECT_TRUE(rules_.truth().TasksOf(AppId("blog")).empty());
}

TEST_F(DeployViewTest, TheViewHasOnlyTheRoutesOfThePackagesDomains) {
  AddIdleApplications(25);
  for (const char* const domain : {"shop.test", "blog.test"}) {
    const model::Route route{AppId("idle0"), "web", {.host = domain, .port = 80}};
    Value(client_.kv().PutAsync(model::KeyFor<model::Route>({domain}), model::EncodeText(route)));
  }
  compose::Package package = Web("good:1");
  model::ServiceSpec web = *package.application.services.at("web");
  web.routes.push_back({.host = "shop.test", .port = 80});
  package.application.services["web"] = web;
  const model::ClusterView view = Value(ReadForDeployment(context_, package));
  EXPECT_NE(view.records().Find<model::Route>({"shop.test"}), nullptr);
  EXPECT_EQ(view.records().Find<model::Route>({"blog.test"}), nullptr);
}

TEST_F(DeployViewTest, AFirstDeploymentWithItsOwnNamesDownloadsAtMostTwiceAsMuch) {
  const size_t alone = BytesOfUp(Database("shop", "shop_rows"));
  AddIdleApplications(200);
  EXPECT_LE(BytesOfUp(Database("blog", "blog_rows")), 2 * alone);
}

TEST_F(DeployViewTest, AWriterOfAVolumeThatIsNamedAfterTheNewApplicationCounts) {
  Up(Database("shop", "blog_rows"));
  AddIdleApplications(25);
  EXPECT_THAT(RefusalOf(Database("blog", "blog_rows")), HasSubstr("shop/db writes to the volume"));
}

TEST_F(DeployViewTest, TheFirstCopyOfAProjectsDataGetsAnExactForecast) {
  AddIdleApplications(25);
  compose::Package package = Database("shop", "shop_rows");
  ASSERT_FALSE(Value(ReadForDeployment(context_, package)).apps().contains(AppId("idle0")));
  model::ServiceSpec db = *package.application.services.at("db");
  db.mounts.at(0).type = model::MountType::kData;
  package.application.services["db"] = db;
  EXPECT_TRUE(Value(ReadForDeployment(context_, package)).apps().contains(AppId("idle0")));
}

TEST_F(DeployViewTest, AServiceThatStopsFirstAndLeavesItsDataGetsAnExactForecast) {
  Up(Database("shop", "shop_rows"));
  AddIdleApplications(25);
  const compose::Package package = Database("shop", "shop_new");
  EXPECT_TRUE(Value(ReadForDeployment(context_, package)).apps().contains(AppId("idle0")));
}

}  // namespace
}  // namespace keelson::control
