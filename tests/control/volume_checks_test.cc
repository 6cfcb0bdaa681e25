// No change of a named volume is accepted and then ignored.
#include "cluster/control/volumes/volume_checks.h"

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

}  // namespace
}  // namespace keelson::control
