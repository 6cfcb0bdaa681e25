// No change of a named volume is accepted and then ignored.
#include "cluster/control/volumes/volume_checks.h"

#include "cluster/control/hosts/hosts.h"
#include "cluster/control/volumes/volumes.h"
#include "cluster/model/volume_options.h"
#include "tests/control/project_data_fixture.h"

namespace keelson::control {
namespace {

class VolumeOptionsTest : public ProjectDataTest {
 protected:
  using Options = std::optional<model::VolumeSpec>;

  static model::VolumeSpec Share(const std::string& device, const std::string& password = "a") {
    return {.driver_opts = {{"type", "cifs"}, {"device", device}, {"o", "password=" + password}}};
  }

  // The host has the volume, and reports `actual` unless its agent is older.
  bool Accepts(const model::VolumeSpec& wanted, const Options& deployed, const Options& actual) {
    model::ClusterView view;
    const auto put = [&view](const std::string& key, const std::string& value) {
      EXPECT_EQ(view.Apply(key, &value, view.revision() + 1), absl::OkStatus());
    };
    model::HostInfo info{.volumes = {"rows"}};
    if (actual) info.volume_options["rows"] = OptionsDigestOf(*actual);
    put(model::InfoKey("h1"), ToJson(info));
    put(model::LiveKey("h1"), "{}");
    if (deployed) {
      const model::Release release{
          .number = 1, .application = {.name = shop_, .volumes = {{"rows", *deployed}}}};
      put(model::ReleaseKey(shop_, 1), ToJson(release));
      put(model::DesiredStateKey(shop_), ToJson(model::DesiredState{.release = 1}));
    }
    return CheckVolumeOptions(context_, view, {.name = shop_, .volumes = {{"rows", wanted}}}).ok();
  }
};

TEST_F(VolumeOptionsTest, AChangeIsRefusedAlsoWithAnOlderAgent) {
  EXPECT_FALSE(Accepts(Share("new"), Share("old"), Share("old")));
  EXPECT_FALSE(Accepts(Share("new"), Share("old"), std::nullopt));
  EXPECT_FALSE(Accepts({}, Share("old"), Share("old")));
}

TEST_F(VolumeOptionsTest, ANewPasswordIsRefusedAlthoughNoHostReportsIt) {
  EXPECT_EQ(OptionsDigestOf(Share("old", "b")), OptionsDigestOf(Share("old")));
  EXPECT_FALSE(Accepts(Share("old", "b"), Share("old"), Share("old")));
}

TEST_F(VolumeOptionsTest, AChangeToTheActualOptionsIsAccepted) {
  EXPECT_TRUE(Accepts(Share("old"), Share("new"), Share("old")));
  EXPECT_TRUE(Accepts({.driver = "local"}, model::VolumeSpec(), model::VolumeSpec()));
  EXPECT_THAT(Reported<DataNotice>(), IsEmpty());
}

TEST_F(VolumeOptionsTest, AnApplicationWhoseOptionsDifferStartsAgainAfterDownWithAWarning) {
  EXPECT_TRUE(Accepts(Share("new"), std::nullopt, Share("old")));
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kKeepsOptions), ElementsAre("rows h1"));
}

TEST_F(VolumeOptionsTest, OptionsThatHaveDifferedBeforeGetAWarning) {
  EXPECT_TRUE(Accepts(Share("new"), Share("new"), Share("old")));
  EXPECT_TRUE(Accepts({}, std::nullopt, Share("by-hand")));
  EXPECT_THAT(NoticesOf(DataNotice::Kind::kKeepsOptions), ElementsAre("rows h1", "rows h1"));
}

class VolumeUseTest : public ControlTest {
 protected:
  static constexpr char kPath[] = "shop/db/1:/srv/rows";

  VolumeUseTest() {
    Up(Shop(R"("db":{"image":"good:1","volumes":[{"source":"/srv/rows","target":"/a",)"
            R"("type":"bind","bind":{"create_host_path":true}}]})"));
    home_ = HostOf("db");
    other_ = hosts_[home_ == "h1" ? 1 : 0].get();
  }

  void CopyByHand() {
    for (const char* path : {"/srv", "/srv/rows"})
      ASSERT_EQ(other_->DiskOf(path)->MakeDirectory(path, {.mode = 0755}), absl::OkStatus());
  }
  std::string Use(const std::string& host) {
    return std::string(Await(UseVolumeCopy(context_, kPath, host)).status().message());
  }

  std::string home_;
  sim::SimHost* other_;
};

TEST_F(VolumeUseTest, AServiceFollowsAHostPathThatAUserHasCopied) {
  CopyByHand();
  EXPECT_EQ(Use(other_->name()), "");
  RunUntil([this] { return Running().size() == 1 && HostOf("db") == other_->name(); });
}

TEST_F(VolumeUseTest, AHostThatLacksThePathIsAFailureThatNamesTheWayBack) {
  EXPECT_THAT(Use(other_->name()),
              ::testing::HasSubstr(absl::StrCat("`kvctl volume use ", kPath, " ", home_, "`")));
  EXPECT_EQ(Use(home_), "");
  RunUntil([this] { return Running().size() == 1; });
}

TEST_F(VolumeUseTest, NoServiceStopsForAHostOnWhichItCannotRun) {
  CopyByHand();
  const auto drain = [](model::HostSettings& settings) {
    settings.availability = model::Availability::kDrained;
  };
  Value(EditHostSettings(context_, other_->name(), drain));
  const std::string before = Stored(model::VolumeKey(kPath));
  EXPECT_THAT(Use(other_->name()), ::testing::HasSubstr("shop/db would stop"));
  EXPECT_EQ(Stored(model::VolumeKey(kPath)), before);
}

}  // namespace
}  // namespace keelson::control
