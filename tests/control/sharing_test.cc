// Deployments that share resources, or that come near the limits.
#include "cluster/control/access/sharing.h"

#include "cluster/control/apps/lifecycle.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/model/codec.h"
#include "cluster/model/ingress_records.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class SharingTest : public ControlTest {
 protected:
  static compose::Package WithRows(const std::string& app) {
    compose::Package package = Shop(
        R"("db":{"image":"good:1","volumes":[{"type":"volume","source":"rows","target":"/d"}]})");
    package.application.name = AppId(app);
    package.application.volumes["rows"];
    return package;
  }
  static compose::Package ReadingRows(const std::string& app) {
    compose::Package package = WithRows(app);
    model::ServiceSpec db = *package.application.services.at("db");
    db.mounts.at(0).read_only = true;
    package.application.services["db"] = db;
    return package;
  }
  template <typename Record>
  void PutRecord(const model::RecordName& name, const Record& record) {
    Value(client_.kv().PutAsync(model::KeyFor<Record>(name), model::EncodeText(record)));
  }
  // Stores `first` as release 1, deploys a second one, and gives the route shop.test to `owner`.
  void ReplaceAndRoute(const compose::Package& first, const AppId& owner) {
    Value(Deploy(context_, {.package = first, .start = false}));
    Up(Web("good:2"));
    const model::Route route{owner, "web", {.host = "shop.test", .port = 80}};
    PutRecord({route.spec.name()}, route);
  }
  std::vector<SharedResource> Shares() { return SharedResourcesIn(Value(ReadCluster(context_))); }
};

TEST_F(SharingTest, AUserWhoMayDeployBothSharesAVolumeByADeploymentButNotByAPlan) {
  Up(WithRows("shop"));
  EXPECT_EQ(Value(PlanDeployment(context_, {.package = ReadingRows("blog")})).steps.size(), 1U);
  EXPECT_TRUE(Shares().empty());
  Up(ReadingRows("blog"));
  ASSERT_EQ(Shares().size(), 1U);
  EXPECT_EQ(Shares()[0].share.owner, shop_);
  EXPECT_TRUE(Shares()[0].is_used);
}

TEST_F(SharingTest, ACopyOfTheOwnersFileIsRefusedBeforeAnythingIsStored) {
  Up(WithRows("shop"));
  EXPECT_THAT(Await(Deploy(context_, {.package = WithRows("blog")})).status().ToString(),
              HasSubstr("shop/db writes to the volume rows"));
  EXPECT_TRUE(Shares().empty());
  EXPECT_EQ(Stored(DesiredStateKey(AppId("blog"))), "none");
}

TEST_F(SharingTest, TheShareOfAReaderDoesNotLetACopyWrite) {
  Up(WithRows("shop"));
  Up(ReadingRows("blog"));
  EXPECT_THAT(Await(Deploy(context_, {.package = WithRows("blog")})).status().ToString(),
              HasSubstr("shop/db writes to the volume rows"));
}

TEST_F(SharingTest, TheOwnerDoesNotBeginToWriteBesideItsCopy) {
  Up(ReadingRows("shop"));
  Up(WithRows("blog"));
  EXPECT_THAT(Await(Deploy(context_, {.package = WithRows("shop")})).status().ToString(),
              HasSubstr("blog/db writes to the volume rows"));
}

TEST_F(SharingTest, ARollbackDoesNotReturnToAVolumeThatACopyHasTaken) {
  Up(WithRows("shop"));
  Up(Web("good:1"));
  Up(WithRows("blog"));
  EXPECT_THAT(Await(RollBack(context_, shop_)).status().ToString(),
              HasSubstr("blog/db writes to the volume rows"));
}

TEST_F(SharingTest, AReleaseThatRunsAgainAfterAFailureCountsAsAWriter) {
  Up(WithRows("shop"));
  Finish(Deploy(context_, {.package = Web("broken:1")}));
  EXPECT_THAT(Await(Deploy(context_, {.package = WithRows("blog")})).status().ToString(),
              HasSubstr("shop/db writes to the volume rows"));
}

TEST_F(SharingTest, AGoodReleaseRefusesACopyAlthoughTheDesiredOneHasAnotherImage) {
  Up(WithRows("shop"));
  compose::Package failing = WithRows("shop");
  model::ServiceSpec db = *failing.application.services.at("db");
  db.image = "broken:1";
  failing.application.services["db"] = db;
  Finish(Deploy(context_, {.package = failing}));
  const auto found = SecondWritersOf(Value(ReadCluster(context_)), WithRows("blog").application);
  ASSERT_EQ(found.size(), 2U);
  EXPECT_FALSE(found[0].is_copy) << "the desired release";
  EXPECT_THAT(Await(Deploy(context_, {.package = WithRows("blog")})).status().ToString(),
              HasSubstr("shop/db writes to the volume rows"));
}

TEST_F(SharingTest, OnlyTheCopyThatUsedTheVolumeBeforeAnUpgradeMayWriteAgain) {
  Up(WithRows("shop"));
  const model::Share share{.owner = shop_,
                           .resource = {model::ResourceId::Kind::kVolume, "rows"},
                           .app = AppId("blog"),
                           .existing = true};
  PutRecord(share.record_name(), share);
  EXPECT_THAT(Await(Deploy(context_, {.package = WithRows("wiki")})).status().ToString(),
              HasSubstr("shop/db writes to the volume rows"));
  Up(WithRows("blog"));
}

TEST_F(SharingTest, ARollbackDoesNotReturnToARouteOfAnotherApplication) {
  compose::Package routed = Web("good:1");
  model::ServiceSpec web = *routed.application.services.at("web");
  web.routes = {{.host = "shop.test", .port = 80}};
  web.networks["shop_default"];
  routed.application.services["web"] = web;
  routed.application.networks["shop_default"];
  ReplaceAndRoute(routed, AppId("blog"));
  const std::string before = Stored(DesiredStateKey(shop_));
  EXPECT_THAT(Await(RollBack(context_, shop_, 1)).status().ToString(),
              HasSubstr("belongs to the application blog"));
  EXPECT_EQ(Stored(DesiredStateKey(shop_)), before);
}

TEST_F(SharingTest, ItsOwnRouteDoesNotKeepAnApplicationFromReturningToPort80) {
  ReplaceAndRoute(Shop(R"("web":{"image":"good:1","ports":[{"target":80,"published":80}]})"),
                  shop_);
  EXPECT_EQ(Value(RollBack(context_, shop_, 1)).restored, 1);
}

TEST_F(SharingTest, NoShareStartsACopyThatWasStoredWithoutACheck) {
  Up(WithRows("shop"));
  const AppId blog("blog");
  Finish(StoreRelease(context_, blog, WithRows("blog").application, [](auto&, const auto&) {}));
  EXPECT_THAT(Await(AddShare(context_, {model::ResourceId::Kind::kVolume, "rows"}, blog))
                  .status()
                  .ToString(),
              HasSubstr("shop/db writes to the volume rows"));
  EXPECT_FALSE(Await(Deploy(context_, {.package = WithRows("blog")})).ok());
  EXPECT_TRUE(Shares().empty());
}

TEST_F(SharingTest, OnlyANewWritableMountCountsAsASecondWriter) {
  const auto writers = [this](const compose::Package& package) {
    return SecondWritersOf(Value(ReadCluster(context_)), package.application);
  };
  Up(WithRows("shop"));
  EXPECT_TRUE(writers(ReadingRows("blog")).empty());
  compose::Package external = WithRows("blog");
  external.application.volumes["rows"].external = true;
  const std::vector<SecondWriter> found = writers(external);
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].first, "shop/db");
  EXPECT_FALSE(found[0].is_copy);
  Value(Deploy(context_, {.package = external}));
  EXPECT_TRUE(writers(external).empty());
  EXPECT_TRUE(writers(WithRows("shop")).empty());
}

TEST_F(SharingTest, ADeploymentSharesWithOneThatTheSchedulerHasNotSeenYet) {
  model::ClusterView view = Value(ReadCluster(context_));
  const std::string release =
      ToJson(model::Release{.number = 1, .application = WithRows("shop").application});
  const std::string desired = ToJson(model::DesiredState{.release = 1});
  ASSERT_TRUE(view.Apply(ReleaseKey(shop_, 1), &release, 1).ok());
  ASSERT_TRUE(view.Apply(DesiredStateKey(shop_), &desired, 1).ok());
  Value(ObtainShares(context_, &view, AppId("blog"), {{model::ResourceId::Kind::kVolume, "rows"}},
                     ShareMode::kStore));
  EXPECT_EQ(Shares().size(), 2U) << "one for each possible owner";
}

TEST_F(SharingTest, AGuestNeitherRemovesNorEmptiesTheVolume) {
  Up(WithRows("shop"));
  Up(ReadingRows("blog"));
  EXPECT_TRUE(
      VolumesOwnedBy(Value(ReadCluster(context_)), AppId("blog"), WithRows("blog").application)
          .empty());
  const auto emptied =
      Await(Deploy(context_, {.package = WithRows("blog"), .new_volumes = {"rows"}}));
  EXPECT_THAT(emptied.status().ToString(), HasSubstr("belongs to shop"));
}

TEST_F(SharingTest, TooManyReplicasAreRefusedBeforeTheyAreStored) {
  Up(Web("good:1"));
  const std::string before = Stored(DesiredStateKey(shop_));
  EXPECT_FALSE(Await(Scale(context_, shop_, {{"web", 100'000'000}})).ok());
  EXPECT_FALSE(Await(Deploy(context_, {.package = Web("good:1", 100'000'000)})).ok());
  EXPECT_EQ(Stored(DesiredStateKey(shop_)), before);
}

}  // namespace
}  // namespace keelson::control
