// Which image, and which of its platforms, a deployment stores.
#include "absl/strings/str_replace.h"
#include "cluster/control/apps/removal.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/control/images/image_survey.h"
#include "cluster/control/images/images.h"
#include "cluster/model/keys.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using ::testing::Contains;
using ::testing::Field;
using ::testing::Not;
using ::testing::StartsWith;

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

  // Returns a request for the services "web", which is built, and "db".
  DeployRequest BuiltAndPulled() {
    workstation_.result = {.reference = ImageId('1')};
    DeployRequest request{.package = Shop(R"("db":{"image":"good:1"},"web":{"image":"shop-web"})")};
    request.package.builds = {{.service = "web", .image = "shop-web"}};
    request.images.rebuild = true;
    return request;
  }

  // Stores the service "web" with the image good:1, as release 8a4b631 did.
  void UpAsReleased() {
    const compose::Package package =
        Shop(R"("web":{"deploy":{"replicas":1},"image":"good:1","restart":"always",)"
             R"("pinned":"good@sha256:1"})");
    const auto no_edit = [](model::DesiredState&, const StoredApplication&) {};
    Finish(StoreRelease(context_, shop_, package.application, no_edit));
  }

  // Deploys as `kvctl compose up` does, and returns the pins of all services.
  std::vector<std::string> PinsAfterUp(const compose::Package& package,
                                       std::vector<std::string> services = {}) {
    Finish(Deploy(context_, {.package = package,
                             .services = std::move(services),
                             .images = {.default_policy = {PullPolicy::Kind::kMissing}}}));
    const StoredApplication stored = Value(ReadApplication(context_, shop_));
    std::vector<std::string> pins;
    for (const auto& [name, spec] : stored.DesiredRelease()->application.services)
      pins.push_back(ImageOf(*spec));
    return pins;
  }

  // Deploys two services with one image, and then moves its tag.
  compose::Package UpBeforeTagMoves() {
    compose::Package package =
        Shop(R"("cron":{"image":"good:1"},)"
             R"("db":{"image":"good:1","volumes":[{"type":"volume","target":"/d"}]})");
    Up(package);
    agents_.registry["good:1"] = "good@sha256:2";
    return package;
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

TEST_F(ImagePinningTest, ALocalBuildThatIsOlderThanTheReleaseIsNamedAndNotDeployed) {
  DeployBuild(ImageId('1'), "deployed");
  agents_.images["h1"][ImageId('1')] = {
      .reference = ImageId('1'), .id = ImageId('1'), .fingerprint = "deployed"};
  workstation_.result = {
      .reference = ImageId('2'), .since = context_.now() - 1, .fingerprint = "local"};
  compose::Package package = Web("shop-web");
  package.builds = {{.service = "web", .image = "shop-web"}};
  EXPECT_THAT(PinsAfterUp(package), ElementsAre(ImageId('1')));
  EXPECT_THAT(Reported<ImageNotice>(), Contains(Field(&ImageNotice::detail, HasSubstr("--build"))));
}

TEST_F(ImagePinningTest, UnderThePolicyMissingOnlyAPullFollowsAMovedTag) {
  const compose::Package package = Shop(R"("web":{"image":"good:1","pull_policy":"missing"})");
  const auto deployed = [&] {
    const Rollout rollout = Value(Deploy(context_, {.package = package}));
    Finish(rollout);
    return StoredRelease(static_cast<int>(rollout.release));
  };
  Up(package);
  agents_.registry["good:1"] = "good@sha256:2";
  Value(RemoveApplication(context_, shop_, VolumePolicy::kKeep));
  Value(WaitForRemoval(context_, shop_));
  EXPECT_THAT(deployed(), HasSubstr("good@sha256:1"));
  Value(PullImages(context_, {.package = package, .policy = PullPolicy()}));
  EXPECT_THAT(deployed(), HasSubstr("good@sha256:2"));
}

TEST_F(ImagePinningTest, ADatabaseDoesNotReturnToTheOlderImageOfAnotherService) {
  const compose::Package package = UpBeforeTagMoves();
  Finish(Deploy(context_, {.package = package, .services = {"db"}}));
  Value(RemoveApplication(context_, shop_, VolumePolicy::kKeep));
  Value(WaitForRemoval(context_, shop_));
  EXPECT_THAT(PinsAfterUp(package), ElementsAre("good@sha256:2", "good@sha256:2"));
}

TEST_F(ImagePinningTest, ADatabaseFollowsTheUpdateOfAnotherServiceOnlyAfterAPull) {
  const compose::Package package = UpBeforeTagMoves();
  Finish(Deploy(context_, {.package = package, .services = {"cron"}}));
  EXPECT_THAT(PinsAfterUp(package), ElementsAre("good@sha256:2", "good@sha256:1"));
  Value(PullImages(context_, {.package = package, .policy = PullPolicy()}));
  EXPECT_THAT(PinsAfterUp(package, {"cron"}), ElementsAre("good@sha256:2", "good@sha256:1"));
  EXPECT_THAT(PinsAfterUp(package), ElementsAre("good@sha256:2", "good@sha256:2"));
}

TEST_F(ImagePinningTest, AMovedTagIsAnUpgradeOnlyForAServiceWithData) {
  const compose::Package package = Shop(
      R"("db":{"image":"good:1","volumes":[{"type":"volume","target":"/d"}]},"web":{"image":"good:1"})");
  Up(package);
  EXPECT_THAT(Value(FindDataUpgrades(context_, {package})), IsEmpty());
  agents_.registry["good:1"] = "good@sha256:2";
  EXPECT_THAT(Value(FindDataUpgrades(context_, {package})),
              ElementsAre(Field(&ImageChanged::service, "db")));
}

TEST_F(ImagePinningTest, AMissingImageNamesTheHostThatDidNotRespond) {
  agents_.unreachable.insert("h2");
  const compose::Package package = Shop(R"("web":{"image":"mine:1","pull_policy":"never"})");
  EXPECT_THAT(Await(Deploy(context_, {.package = package})).status().ToString(),
              HasSubstr("the images of h2 are unknown"));
}

TEST_F(ImagePinningTest, TheImageOfAServiceContextIsBuiltFirstAndOnce) {
  const std::vector<compose::Build> builds = {
      {.service = "a", .image = "a", .spec = {.context_services = {"base"}}},
      {.service = "b", .image = "b", .spec = {.target = "b", .context_services = {"base"}}},
      {.service = "base", .image = "base"}};
  Value(BuildImages(context_, {.builds = builds, .services = {"a", "b"}}));
  EXPECT_THAT(workstation_.calls, ElementsAre("build base", "build a", "build b"));
}

TEST_F(ImagePinningTest, ServicesWithEqualBuildSettingsShareOneBuildAndOneUpload) {
  compose::Package package =
      Shop(R"("a":{"image":"shop-a"},"b":{"image":"shop-b"},"c":{"image":"shop-c"})");
  package.builds = {{.service = "a", .image = "shop-a"},
                    {.service = "b", .image = "shop-b", .spec = {.target = "other"}},
                    {.service = "c", .image = "shop-c"}};
  Value(Deploy(context_, {.package = package}));
  EXPECT_THAT(workstation_.calls, ElementsAre("build shop-a shop-c", "build shop-b"));
  EXPECT_THAT(workstation_.inspected, ElementsAre("shop-a", "shop-b"));
  EXPECT_THAT(agents_.upload_hosts, ElementsAre("h1"));
}

TEST_F(ImagePinningTest, ABuildDoesNotTagTheImageOfAServiceThatIsNotSelected) {
  const std::vector<compose::Build> builds = {{.service = "a", .image = "a"},
                                              {.service = "b", .image = "b"}};
  Value(BuildImages(context_, {.builds = builds, .services = {"a"}}));
  EXPECT_THAT(workstation_.calls, ElementsAre("build a"));
}

TEST_F(ImagePinningTest, APushCoversTheTagsOfABuildAndSkipsAnImageWithTheDefaultName) {
  const std::vector<compose::Build> builds = {
      {.service = "a", .image = "shop-a"},
      {.service = "b", .image = "me/b:1", .spec = {.tags = {"me/b:latest"}}}};
  Value(BuildImages(context_, {.builds = builds, .push = true, .app = shop_}));
  EXPECT_THAT(workstation_.calls, ElementsAre("build shop-a", "build me/b:1 me/b:latest",
                                              "push me/b:1", "push me/b:latest"));
  EXPECT_THAT(Reported<ImageNotice>(), ElementsAre(Field(&ImageNotice::service, "a")));
}

TEST_F(ImagePinningTest, HostsPullWhileAnImageIsBuilt) {
  workstation_.build_end.emplace(client::EventLoop(client_));
  Future<Rollout> deployment = Deploy(context_, BuiltAndPulled());
  RunUntil([this] { return !agents_.calls.empty(); });
  EXPECT_THAT(agents_.calls, ElementsAre(StartsWith("prefetch good@sha256:1")));
  workstation_.build_end->Set(Done());
  Value(std::move(deployment));
}

TEST_F(ImagePinningTest, AFailedBuildRunsOnceAndStoresNothing) {
  workstation_.build_end.emplace(client::EventLoop(client_));
  workstation_.build_end->Set(absl::FailedPreconditionError("docker failed"));
  EXPECT_EQ(Await(Deploy(context_, BuiltAndPulled())).status().message(),
            "web: shop-web: docker failed");
  EXPECT_THAT(workstation_.calls, ElementsAre("build shop-web"));
  EXPECT_EQ(StoredRelease(1), "none");
}

TEST_F(ImagePinningTest, ADeploymentWaitsUntilTwoHostsHaveABuiltImage) {
  DeployBuild(ImageId('1'), "one replica");
  EXPECT_THAT(agents_.calls, Contains("pull " + ImageId('1') + " on h1"));
  EXPECT_THAT(agents_.calls, Contains("pull " + ImageId('1') + " on h2"));
}

TEST_F(ImagePinningTest, AFailedCopyForAFailoverIsAWarning) {
  agents_.pull_failures["h2"] = absl::InternalError("no space left");
  DeployBuild(ImageId('1'), "one replica");
  EXPECT_THAT(
      Reported<ImageNotice>(),
      ElementsAre(Field(&ImageNotice::detail, "has no copy for a failover on h2: no space left")));
}

TEST_F(ImagePinningTest, AFirstReleaseIsStoredBeforeTheHostsCopyItsImage) {
  agents_.pull_failures["h1"] = absl::InternalError("no space left");
  workstation_.result = {.reference = ImageId('1')};
  DeployRequest request{.package = Web("shop-web", 2)};
  request.package.builds = {{.service = "web", .image = "shop-web"}};
  EXPECT_EQ(Await(Deploy(context_, request)).status(), absl::OkStatus());
  EXPECT_THAT(Reported<ImageNotice>(),
              Contains(Field(&ImageNotice::detail, HasSubstr("h1: no space left"))));
  EXPECT_NE(StoredRelease(1), "none");
}

TEST_F(ImagePinningTest, ARunningApplicationChangesOnlyAfterTheHostsHaveItsImage) {
  Up(Web("good:1", 2));
  agents_.pull_failures["h1"] = absl::InternalError("no space left");
  workstation_.result = {.reference = ImageId('1')};
  DeployRequest request{.package = Web("shop-web", 2)};
  request.package.builds = {{.service = "web", .image = "shop-web"}};
  EXPECT_EQ(Await(Deploy(context_, request)).status().message(), "h1: no space left");
  EXPECT_EQ(StoredRelease(2), "none");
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
  UpAsReleased();
  agents_.registry_platforms = {"linux/amd64"};
  Up(Web("good:1"));
  EXPECT_EQ(StoredRelease(2), "none");
}

TEST_F(ImagePinningTest, AContainerThatRunsInAnEmulatorStaysUntilItsServiceChanges) {
  UpAsReleased();
  agents_.registry_platforms = {"linux/arm64"};
  const Plan plan = Value(PlanDeployment(context_, {.package = Web("good:1")}));
  ASSERT_EQ(plan.pending.size(), 1U);
  EXPECT_THAT(plan.pending[0].fix, HasSubstr("architecture"));
  Up(Web("good:1"));
  EXPECT_THAT(StoredRelease(1), Not(HasSubstr("image_platforms")));
  EXPECT_EQ(StoredRelease(2), "none");
}

class SharedBuildTest : public ImagePinningTest {
 protected:
  // "web" builds good:1, of which the registry has an older image. "a" and "z" only use it.
  DeployRequest Request() {
    workstation_.result = {.reference = ImageId('1')};
    DeployRequest request{.package = Shop(R"("a":{"image":"docker.io/library/good:1"},)"
                                          R"("web":{"image":"good:1"},"z":{"image":"good:2"})")};
    request.package.builds = {{.service = "web", .image = "good:1", .spec = {.tags = {"good:2"}}}};
    request.images.rebuild = true;
    return request;
  }
  std::string PinOf(const std::string& service) {
    return ImageOf(*Value(ReadApplication(context_, shop_))
                        .DesiredRelease()
                        ->application.services.at(service));
  }
  int64_t Builds() const {
    return std::ranges::count_if(workstation_.calls,
                                 [](const auto& call) { return call.starts_with("build"); });
  }
};

TEST_F(SharedBuildTest, EachServiceWithANameOfTheBuildGetsItsImage) {
  Value(Deploy(context_, Request()));
  for (const char* const service : {"a", "web", "z"}) EXPECT_EQ(PinOf(service), ImageId('1'));
  EXPECT_EQ(Builds(), 1);
}

TEST_F(SharedBuildTest, AServiceThatIsDeployedAloneGetsTheLastBuildWithoutAnotherOne) {
  DeployRequest request = Request();
  Value(BuildImages(context_, {.builds = request.package.builds}));
  request.services = {"z"};
  Value(Deploy(context_, request));
  EXPECT_EQ(PinOf("z"), ImageId('1'));
  EXPECT_EQ(Builds(), 1);
}

TEST_F(SharedBuildTest, ABuildSurvivesTheDeploymentOfOtherServices) {
  model::Millis now = 1'800'000'000'000;
  context_.now = [&now] { return now; };
  DeployRequest request = Request();
  Value(Deploy(context_, request));
  workstation_.result = {.reference = ImageId('2'), .since = now + 1};
  now += 2;
  request.images = {.default_policy = {PullPolicy::Kind::kMissing}};
  request.services = {"z"};
  Value(Deploy(context_, request));
  request.services.clear();
  Value(Deploy(context_, request));
  for (const char* const service : {"a", "web", "z"}) EXPECT_EQ(PinOf(service), ImageId('2'));
}

TEST_F(SharedBuildTest, AServiceThatHasPulledTheNameWaitsForTheNextBuild) {
  DeployRequest request = Request();
  request.package.builds.front().spec.tags.clear();
  Value(Deploy(context_, request));
  const std::string pulled = PinOf("z");
  request = Request();
  Value(Deploy(context_, request));
  EXPECT_EQ(PinOf("z"), pulled);
  EXPECT_THAT(Reported<KeyIgnored>().back().reason, HasSubstr("--force-recreate z"));
  workstation_.result = {.reference = ImageId('2')};
  Value(Deploy(context_, request));
  EXPECT_EQ(PinOf("z"), ImageId('2'));
}

TEST_F(ImagePinningTest, OnMixedHostsAnImageWithoutAListedPlatformIsInspected) {
  model::ClusterView view = Value(ReadCluster(context_));
  const api::HostAddress host{.name = "h1"};
  agents_.images["h1"]["good@sha256:1"] = {.id = ImageId('1'), .platform = "linux/arm64"};
  EXPECT_THAT(Value(LearnPlatforms(agents_, view, host, "good@sha256:1")), IsEmpty());
  const std::string key = model::InfoKey("h2");
  const std::string info = absl::StrReplaceAll(Stored(key), {{"x86_64", "aarch64"}});
  ASSERT_TRUE(view.Apply(key, &info, view.revision() + 1).ok());
  EXPECT_THAT(Value(LearnPlatforms(agents_, view, host, "good@sha256:1")),
              ElementsAre("linux/arm64"));
}

TEST_F(ImagePinningTest, APullFollowsLatestAndIgnoresTheAgeOfAnImage) {
  agents_.registry["good"] = "good@sha256:1";
  const compose::Package package = Shop(
      R"("a":{"image":"good","pull_policy":"missing"},"b":{"image":"good:1","pull_policy":"daily"},)"
      R"("c":{"image":"good:2","pull_policy":"missing"})");
  Value(Deploy(context_, {.package = package}));
  std::vector<bool> asked;
  for (const PulledImage& image : Value(PullImages(context_, {.package = package})))
    asked.push_back(image.is_from_registry);
  EXPECT_THAT(asked, ElementsAre(true, true, false));
}

}  // namespace
}  // namespace keelson::control
