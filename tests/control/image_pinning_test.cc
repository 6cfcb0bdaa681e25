// Which image, and which of its platforms, a deployment stores.
#include "cluster/control/images.h"
#include "cluster/control/plan.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using ::testing::Not;

class ImagePinningTest : public ControlTest {
 protected:
  static std::string ImageId(char digit) { return "sha256:" + std::string(64, digit); }

  // Runs `up --build`, in which the build yields `id` with `fingerprint`.
  void DeployBuild(const std::string& id, const std::string& fingerprint) {
    workstation_.result = {.reference = id, .fingerprint = fingerprint};
    DeployRequest request{.package = Web("shop-web")};
    request.package.builds = {{.service = "web", .image = "shop-web"}};
    request.images.rebuild = true;
    Value(Deploy(context_, request));
  }

  std::string StoredRelease(int number) {
    return Stored(absl::StrCat("/keelson/apps/shop/releases/", number));
  }
};

TEST_F(ImagePinningTest, ABuildThatOnlyChangesTheIdStoresNoRelease) {
  DeployBuild(ImageId('1'), "same");
  agents_.images["h1"][ImageId('1')] = {
      .reference = ImageId('1'), .id = ImageId('1'), .fingerprint = "same"};
  DeployBuild(ImageId('2'), "same");
  EXPECT_THAT(agents_.upload_hosts, ElementsAre("h1"));
  EXPECT_EQ(StoredRelease(2), "none");
}

TEST_F(ImagePinningTest, AChangedBuildGoesToAHostWithThePreviousImage) {
  DeployBuild(ImageId('1'), "old");
  agents_.images["h2"][ImageId('1')] = {
      .reference = ImageId('1'), .id = ImageId('1'), .fingerprint = "old"};
  DeployBuild(ImageId('2'), "new");
  EXPECT_THAT(agents_.upload_hosts, ElementsAre("h1", "h2"));
  EXPECT_THAT(StoredRelease(2), HasSubstr(ImageId('2')));
}

TEST_F(ImagePinningTest, TheImageOfAServiceContextIsBuiltFirstAndOnce) {
  const std::vector<compose::Build> builds = {
      {.service = "a", .image = "a", .spec = {.context_services = {"base"}}},
      {.service = "b", .image = "b", .spec = {.context_services = {"base"}}},
      {.service = "base", .image = "base"}};
  Value(BuildImages(context_, {.builds = builds, .services = {"a", "b"}}));
  EXPECT_THAT(workstation_.calls, ElementsAre("build base", "build a", "build b"));
}

TEST_F(ImagePinningTest, ASecondDeploymentAsksOnlyWhetherTheDigestHasChanged) {
  agents_.registry_platforms = {"linux/amd64"};
  Up(Web("good:1"));
  agents_.registry_platforms.clear();
  Up(Web("good:1"));
  EXPECT_THAT(agents_.lookups, ElementsAre("good:1 in full", "good:1 sha256:1"));
  EXPECT_THAT(StoredRelease(1), HasSubstr(R"("image_platforms":["linux/amd64"])"));
  EXPECT_EQ(StoredRelease(2), "none");
}

TEST_F(ImagePinningTest, APlanNamesTheArchitectureThatNoHostRuns) {
  agents_.registry_platforms = {"linux/arm64"};
  const Plan plan = Value(PlanDeployment(context_, {.package = Web("good:1")}));
  EXPECT_THAT(plan.steps, IsEmpty());
  ASSERT_EQ(plan.unplaceable.size(), 1U);
  EXPECT_THAT(plan.unplaceable[0].reason,
              HasSubstr("are linux/amd64, but the image is for linux/arm64"));
}

TEST_F(ImagePinningTest, AStoredReleaseIsNotRewrittenForPlatformsThatExcludeNoHost) {
  Up(Web("good:1"));
  agents_.registry_platforms = {"linux/amd64"};
  Up(Web("good:1"));
  EXPECT_EQ(StoredRelease(2), "none");
}

TEST_F(ImagePinningTest, AContainerThatRunsInAnEmulatorStaysUntilItsServiceChanges) {
  Up(Web("good:1"));
  agents_.registry_platforms = {"linux/arm64"};
  const Plan plan = Value(PlanDeployment(context_, {.package = Web("good:1")}));
  ASSERT_EQ(plan.pending.size(), 1U);
  EXPECT_THAT(plan.pending[0].fix, HasSubstr("architecture"));
  Up(Web("good:1"));
  EXPECT_THAT(StoredRelease(1), Not(HasSubstr("image_platforms")));
  EXPECT_EQ(StoredRelease(2), "none");
}

}  // namespace
}  // namespace keelson::control
