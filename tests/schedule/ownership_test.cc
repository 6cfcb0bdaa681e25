// Volumes, networks, domains and service names have an owner.
#include "cluster/model/ownership.h"

#include "cluster/model/confinement.h"
#include "cluster/schedule/admission.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class OwnershipTest : public testing::DataFixture {
 protected:
  static constexpr char kVolume[] =
      R"("volumes":[{"type":"volume","source":"shop_rows","target":"/d"}])";
  static constexpr char kNetwork[] = R"("networks":{"shop_default":{}})";
  static constexpr char kDomain[] = R"("routes":[{"host":"shop.test","path":"/login","port":80}])";
  static constexpr char kName[] = R"("listing":{"name":"shop-db"})";

  OwnershipTest() { UpShop(); }

  void UpShop() {
    Up(absl::StrCat(R"("db":{"image":"a","routes":[{"host":"shop.test","port":80}],)", kVolume, ",",
                    kNetwork, "}"));
  }
  void UpBlog(const std::string& keys, const std::string& volumes = "{}") {
    cluster_.Up("blog", R"({"guest":{"image":"a",)" + keys + "}}", volumes);
    cluster_.Settle();
  }
  void Down(const std::string& app) {
    cluster_.Down(app);
    cluster_.Settle();
  }
  // As a scheduler leader of this version does first.
  void Upgrade() {
    for (int round = 0; round < 3; ++round)
      cluster_.Make(schedule::RecordExistingUses(cluster_.view(), 1), SIZE_MAX);
    ASSERT_NE(cluster_.view().records().Find<model::OwnershipState>({}), nullptr);
  }
  // Writes what a scheduler without owners does for a service that has no container.
  void UpBlogUnderOlderLeader() {
    cluster_.Up("blog",
                absl::StrCat(R"({"guest":{"image":"a","deploy":{"replicas":0},)", kVolume, "}}"));
    const int64_t release = cluster_.last_release();
    cluster_.Put(RolloutStatusKey(model::AppId("blog")),
                 ToJson(model::RolloutStatus{Step::kReady, release, release}));
  }
  // Returns the key.
  std::string Share(const std::string& owner, const std::string& resource, const std::string& app) {
    const model::Share share{model::AppId(owner), *model::ResourceId::Parse(resource),
                             model::AppId(app)};
    std::string key = model::KeyFor<model::Share>(share.record_name());
    cluster_.Put(key, model::EncodeText(share));
    cluster_.Settle();
    return key;
  }
  const model::RolloutStatus& Blog() const { return cluster_.StatusOf("blog"); }
};

TEST_F(OwnershipTest, AReleaseWithAResourceOfAnotherApplicationGetsNoContainerAndNoAddress) {
  Upgrade();
  for (const char* keys : {kVolume, kNetwork, kDomain, kName}) {
    UpBlog(keys);
    EXPECT_EQ(Blog().step, Step::kFailed) << keys;
    EXPECT_THAT(Blog().message, HasSubstr("belongs to shop"));
    EXPECT_THAT(cluster_.HostsOf("guest"), IsEmpty());
    EXPECT_THAT(cluster_.view().resources().AddressesOf(model::AppId("blog")), IsEmpty());
  }
}

TEST_F(OwnershipTest, AVolumeKeepsItsOwnerWhileTheApplicationIsDown) {
  Upgrade();
  Down("shop");
  EXPECT_THAT(cluster_.view().records().Of<model::Claims>(), IsEmpty());
  UpBlog(kVolume);
  EXPECT_EQ(Blog().step, Step::kFailed);
}

TEST_F(OwnershipTest, ARefusedUpdateLeavesTheFormerReleaseInCharge) {
  Upgrade();
  UpBlog(R"("user":"a")");
  const auto before = cluster_.IdsOf("guest");
  UpBlog(kNetwork);
  EXPECT_EQ(Blog().step, Step::kRolledBack);
  EXPECT_EQ(cluster_.IdsOf("guest"), before);
  const std::string host = HostOf("guest");
  Lose(host);
  EXPECT_NE(HostOf("guest"), host);
}

TEST_F(OwnershipTest, AStatusThatCallsTheReleaseGoodAdmitsNothing) {
  Upgrade();
  UpBlog(kNetwork);
  for (const Step step : {Step::kReady, Step::kRolledBack}) {
    const int64_t release = cluster_.last_release();
    cluster_.Put(RolloutStatusKey(model::AppId("blog")),
                 ToJson(model::RolloutStatus{step, release, release}));
    cluster_.Settle();
    EXPECT_THAT(cluster_.HostsOf("guest"), IsEmpty());
  }
}

TEST_F(OwnershipTest, AJobWaitsUntilTheOwnerItselfSharesTheVolume) {
  Upgrade();
  UpBlog(R"("user":"a")");
  cluster_.Run("blog", "dump", absl::StrCat("{", kVolume, "}"));
  Share("blog", "volume/shop_rows", "blog");
  EXPECT_THAT(cluster_.HostsOf("dump"), IsEmpty());
  Share("shop", "volume/shop_rows", "*");
  EXPECT_EQ(HostOf("dump"), HostOf("db"));
}

TEST_F(OwnershipTest, AGuestCannotDeclareASharedVolumeEphemeral) {
  Upgrade();
  const std::string home = HostOf("db");
  Share("shop", "volume/shop_rows", "blog");
  Down("shop");
  UpBlog(kVolume + On(home == "h1" ? "h2" : "h1"), R"({"shop_rows":{"x-ephemeral":true}})");
  EXPECT_EQ(cluster_.view().resources().volumes().at("shop_rows").host, home);
}

TEST_F(OwnershipTest, AUseOutlastsItsShareButDoesNotBeginAgain) {
  Upgrade();
  const std::string share = Share("shop", "network/shop_default", "blog");
  UpBlog(kNetwork);
  cluster_.Delete(share);
  UpBlog(absl::StrCat(kNetwork, R"(,"user":"b")"));
  EXPECT_EQ(Blog().step, Step::kReady);
  Down("blog");
  UpBlog(kNetwork);
  EXPECT_EQ(Blog().step, Step::kFailed);
}

TEST_F(OwnershipTest, UsesFromBeforeTheUpgradeGoOnInWhateverOrderTheApplicationsReturn) {
  const std::string all = absl::StrCat(kVolume, ",", kNetwork, ",", kDomain, ",", kName);
  UpBlog(all);
  Upgrade();
  EXPECT_EQ(cluster_.Step(), 0U);
  EXPECT_EQ(cluster_.view().records().Of<model::Share>().size(), 4U);
  Down("shop");
  Down("blog");
  UpBlog(all);
  UpShop();
  EXPECT_EQ(Blog().step, Step::kReady);
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(OwnershipTest, AServiceWithoutAContainerAtTheUpgradeKeepsItsVolume) {
  UpBlog(absl::StrCat(kVolume, R"(,"deploy":{"replicas":0})"));
  Upgrade();
  cluster_.Run("blog", "dump", absl::StrCat("{", kVolume, "}"));
  cluster_.Settle();
  EXPECT_EQ(HostOf("dump"), HostOf("db"));
}

TEST_F(OwnershipTest, AUseThatBeganWhileTheUpgradeWasTakenBackGoesOn) {
  Upgrade();
  UpBlogUnderOlderLeader();
  cluster_.Make(schedule::RecordMissedUses(cluster_.view()), SIZE_MAX);
  EXPECT_TRUE(schedule::RecordMissedUses(cluster_.view()).actions.empty());
  cluster_.Run("blog", "dump", absl::StrCat("{", kVolume, "}"));
  cluster_.Settle();
  EXPECT_EQ(Blog().step, Step::kReady);
  EXPECT_EQ(HostOf("dump"), HostOf("db"));
}

TEST_F(OwnershipTest, ANewLeaderRecordsNoUseOfARefusedRelease) {
  Upgrade();
  for (const char* keys : {kVolume, R"("user":"a")", kNetwork}) {
    UpBlog(keys);
    EXPECT_TRUE(schedule::RecordMissedUses(cluster_.view()).actions.empty()) << keys;
  }
}

TEST_F(OwnershipTest, ANewLeaderTrustsNoStatusInAClusterWithAConfinement) {
  Upgrade();
  cluster_.Put(model::KeyFor<model::Confinement>({"mail"}), R"({"app":"mail"})");
  UpBlogUnderOlderLeader();
  EXPECT_TRUE(schedule::RecordMissedUses(cluster_.view()).actions.empty());
}

TEST_F(OwnershipTest, OfTwoApplicationsThatComeTogetherOnlyOneGetsTheNetwork) {
  Upgrade();
  for (const char* app : {"blog", "mail"})
    cluster_.Up(app, R"({"guest":{"networks":{"edge":{}}}})");
  cluster_.Settle();
  EXPECT_EQ(cluster_.HostsOf("guest").size(), 1U);
}

TEST_F(OwnershipTest, TheDefaultNetworkOfAnApplicationThatIsDownIsNotFree) {
  Upgrade();
  Down("shop");
  UpBlog(kNetwork);
  UpShop();
  EXPECT_EQ(Blog().step, Step::kFailed);
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(OwnershipTest, AfterARecoveryAUseWithoutAShareReturnsEvenBeforeItsOwner) {
  Upgrade();
  const std::string share = Share("shop", "domain/shop.test", "blog");
  UpBlog(kDomain);
  cluster_.Delete(share);
  cluster_.Settle();
  const schedule::Decision restored = schedule::RestoreOwners(cluster_.view(), 1);
  Down("shop");
  Down("blog");
  ASSERT_THAT(cluster_.view().records().Of<model::Claims>(), IsEmpty());
  cluster_.Make(restored, SIZE_MAX);
  cluster_.Settle();
  UpBlog(kDomain);
  UpShop();
  EXPECT_EQ(Blog().step, Step::kReady);
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

class WildcardOwnershipTest : public OwnershipTest {
 protected:
  static constexpr char kTenant[] = R"("routes":[{"host":"blog.shop.test","port":80}])";

  WildcardOwnershipTest() { Upgrade(); }
  void UpWildcard() { Up(R"("web":{"image":"a","routes":[{"host":"*.shop.test","port":80}]})"); }
};

TEST_F(WildcardOwnershipTest, ANameBelowAnothersWildcardNeedsAShare) {
  UpWildcard();
  UpBlog(kTenant);
  EXPECT_EQ(Blog().step, Step::kFailed);
  EXPECT_THAT(Blog().message, HasSubstr("kvctl share add domain *.shop.test blog"));
  Share("shop", "domain/*.shop.test", "blog");
  EXPECT_EQ(Blog().step, Step::kReady);
}

TEST_F(WildcardOwnershipTest, AWildcardNeedsAShareOfEachNameAroundIt) {
  cluster_.Up("wiki", absl::StrCat(R"({"web":{"image":"a",)", kTenant, "}}"));
  cluster_.Settle();
  UpBlog(R"("routes":[{"host":"*.shop.test","port":80}])");
  EXPECT_THAT(Blog().message, HasSubstr("the domain blog.shop.test belongs to wiki"));
  Share("wiki", "domain/blog.shop.test", "blog");
  EXPECT_EQ(Blog().step, Step::kFailed);
  Share("shop", "domain/shop.test", "blog");
  EXPECT_EQ(Blog().step, Step::kReady);
}

TEST_F(WildcardOwnershipTest, ANameAndAWildcardKeepTheirOwnersWithoutAShareAlsoInARecovery) {
  UpBlog(kTenant);
  const std::string share = Share("blog", "domain/blog.shop.test", "shop");
  UpWildcard();
  cluster_.Delete(share);
  UpBlog(absl::StrCat(kTenant, R"(,"hostname":"changed")"));
  EXPECT_EQ(Blog().step, Step::kReady);
  const schedule::Decision restored = schedule::RestoreOwners(cluster_.view(), 1);
  Down("shop");
  Down("blog");
  cluster_.Make(restored, SIZE_MAX);
  cluster_.Settle();
  UpWildcard();
  UpBlog(kTenant);
  EXPECT_EQ(Blog().step, Step::kReady);
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

}  // namespace
}  // namespace keelson
