// Deployments: what they store, what they ask of agents, and how they end.
#include "cluster/control/deploy/deploy.h"

#include "cluster/content/manifest.h"
#include "cluster/control/deploy/plan.h"
#include "cluster/control/deploy/releases.h"
#include "cluster/control/images/images.h"
#include "cluster/model/keys.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using DeployTest = ControlTest;

constexpr char kDesiredKey[] = "/keelson/apps/shop/wanted";

TEST_F(DeployTest, ADeploymentRunsItsReplicasAndReportsEachReadyOnce) {
  Up(Web("good:1", 2));
  EXPECT_THAT(Running(), ElementsAre("web good:1", "web good:1"));
  const auto changes = Reported<TaskChanged>();
  EXPECT_EQ(std::count_if(changes.begin(), changes.end(), [](auto& task) { return task.ready; }),
            2);
}

TEST_F(DeployTest, AnotherCommitAloneAddsNoRelease) {
  Finish(Deploy(context_, {.package = Web("good:1"), .commit = "aaa"}));
  Finish(Deploy(context_, {.package = Web("good:1"), .commit = "bbb"}));
  const ReleaseHistory history = Value(ListReleases(context_, shop_));
  ASSERT_EQ(history.releases.size(), 1U);
  EXPECT_EQ(history.releases[0].commit, "aaa");
}

TEST_F(DeployTest, ARollbackHasTheCommitOfTheReleaseThatItRestores) {
  Finish(Deploy(context_, {.package = Web("good:1"), .commit = "aaa"}));
  Finish(Deploy(context_, {.package = Web("good:2"), .commit = "bbb"}));
  Finish(Value(RollBack(context_, shop_)).rollout);
  const ReleaseHistory history = Value(ListReleases(context_, shop_));
  ASSERT_EQ(history.releases.size(), 3U);
  EXPECT_EQ(history.releases[0].commit, "aaa");
  EXPECT_EQ(history.releases[1].commit, "bbb");
}

// The hashes of running containers depend on these bytes.
TEST_F(DeployTest, AReleaseAppendsPinsAndSealsToTheLoadersDocument) {
  compose::Package package =
      Shop(R"("web":{"image":"good:1","tty":false,"volumes":[)"
           R"({"source":"aa","target":"/a","type":"file"},)"
           R"({"secret":true,"source":"aa","target":"/s","type":"file"}],"x-other":[1.50]})");
  package.files = {{.sha256 = "aa", .size = 2, .content = "pw", .secret = true}};
  Value(Deploy(context_, {.package = package}));
  EXPECT_EQ(Stored("/keelson/apps/shop/releases/1"),
            R"({"number":1,"at":1800000000000,"by":"eve","application":{"name":"shop","services":)"
            R"({"web":{"image":"good:1","tty":false,"volumes":[)"
            R"({"source":"aa","target":"/a","type":"file"},)"
            R"({"secret":true,"source":"sealed-name","target":"/s","type":"file","sealed":true}],)"
            R"("x-other":[1.50],"pinned":"good@sha256:1","all_keys":true}}}})");
  EXPECT_EQ(Stored("/keelson/files/sealed-name/0"), "ciphertext");
  EXPECT_EQ(Stored("/keelson/files/aa/0"), "none");
}

TEST_F(DeployTest, SelectedServicesAndTheirDependenciesChangeAndTheOthersFollowAsStored) {
  Up(Shop(R"("db":{"image":"good:1"},"mail":{"image":"good:1","x-old":1})"));
  const compose::Package next =
      Shop(R"("db":{"image":"good:2"},"mail":{"image":"good:1"},"new":{"image":"good:2"},)"
           R"("web":{"depends_on":{"db":{}},"image":"good:2"})");
  Value(Deploy(context_, {.package = next, .services = {"web"}}));
  EXPECT_THAT(
      Stored("/keelson/apps/shop/releases/2"),
      HasSubstr(
          R"("services":{"db":{"image":"good:2","pinned":"good@sha256:2","all_keys":true},)"
          R"("web":{"depends_on":{"db":{}},"image":"good:2","pinned":"good@sha256:2","all_keys":true},)"
          R"("mail":{"image":"good:1","x-old":1,"pinned":"good@sha256:1","all_keys":true}})"));
}

TEST_F(DeployTest, AFirstDeploymentOfOneServiceLeavesTheOthersOut) {
  const compose::Package package = Shop(R"("db":{"image":"good:1"},"mail":{"image":"good:2"})");
  Finish(Deploy(context_, {.package = package, .services = {"mail"}}));
  EXPECT_THAT(Running(), ElementsAre("mail good:2"));
}

TEST_F(DeployTest, AnUnchangedProjectStartsANewAttemptOfTheSameRelease) {
  Up(Web("good:1"));
  const Rollout again = Value(Deploy(context_, {.package = Web("good:1")}));
  EXPECT_EQ(again.release, 1);
  EXPECT_EQ(again.attempt, 1);
}

TEST_F(DeployTest, ABrokenReleaseIsRolledBack) {
  Up(Web("good:1"));
  EXPECT_EQ(Finish(Deploy(context_, {.package = Web("broken:1")})), RolloutOutcome::kRolledBack);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(DeployTest, ABrokenFirstReleaseFailsAndItsLastLinesAreReportedOnce) {
  agents_.logs = {{"h1", {{.text = "panic"}}}, {"h2", {{.text = "panic"}}}};
  EXPECT_EQ(Finish(Deploy(context_, {.package = Web("broken:1")})), RolloutOutcome::kFailed);
  ASSERT_EQ(Reported<FailedTaskOutput>().size(), 1U);
  EXPECT_EQ(Reported<FailedTaskOutput>()[0].line, "panic");
}

TEST_F(DeployTest, AWaitEndsWhenALaterDeploymentReplacesItsRollout) {
  const Rollout first = Value(Deploy(context_, {.package = Web("good:1")}));
  Up(Web("good:2"));
  EXPECT_EQ(Value(WaitForRollout(context_, first)).outcome, RolloutOutcome::kSuperseded);
}

TEST_F(DeployTest, ASecondDeploymentOfTheSameReleaseStandsForTheFirstButAStopDoesNot) {
  const Rollout first = Value(Deploy(context_, {.package = Web("good:1")}));
  Up(Web("good:1"));
  EXPECT_EQ(Value(WaitForRollout(context_, first)).outcome, RolloutOutcome::kSucceeded);
  Finish(StopServices(context_, shop_, {}));
  EXPECT_EQ(Value(WaitForRollout(context_, first)).outcome, RolloutOutcome::kSuperseded);
}

TEST_F(DeployTest, AWaitForAnUnplaceableServiceReportsTheReasonAndCanBeCancelled) {
  const compose::Package picky =
      Shop(R"("web":{"deploy":{"replicas":3,"placement":{"max_replicas_per_node":1}},)"
           R"("image":"good:1"})");
  auto wait = WaitForRollout(context_, Value(Deploy(context_, {.package = picky})));
  RunUntil([this] {
    const auto reported = Reported<ServiceWaiting>();
    return !reported.empty() && reported.back().reason.ends_with("of them already");
  });
  wait.Cancel();
  EXPECT_TRUE(absl::IsCancelled(Await(std::move(wait)).status()));
  EXPECT_NE(Stored(kDesiredKey), "none");
}

TEST_F(DeployTest, AnImageThatTheRegistryRefusesStoresNothing) {
  const absl::Status status = Await(Deploy(context_, {.package = Web("private:1")})).status();
  EXPECT_THAT(std::string(status.message()), HasSubstr("web: private:1: denied"));
  EXPECT_EQ(client::OutcomeOf(status), client::Outcome::kFailed);
  EXPECT_EQ(Stored(kDesiredKey), "none");
}

TEST_F(DeployTest, AFailedPullNamesItsHostAndStoresNothing) {
  agents_.pull_failures["h2"] = absl::InternalError("no space left");
  const absl::Status status = Await(Deploy(context_, {.package = Web("good:1", 2)})).status();
  EXPECT_EQ(status.message(), "h2: no space left");
  EXPECT_EQ(Stored(kDesiredKey), "none");
}

TEST_F(DeployTest, AnImageThatOneHostNeedsIsAlsoPrefetchedOnTheOther) {
  Up(Web("good:1"));
  const std::string host = HostOf("web");
  const std::string other = host == "h1" ? "h2" : "h1";
  EXPECT_THAT(agents_.calls,
              ElementsAre("pull good@sha256:1 on " + host, "prefetch good@sha256:1 on " + other));
}

TEST_F(DeployTest, WithoutAReachableAgentADeployedImageKeepsItsPin) {
  Up(Web("good:1"));
  agents_.unreachable = {"h1", "h2"};
  Up(Web("good:1"));
  EXPECT_EQ(Reported<ImagesNotPinned>().size(), 1U);
  EXPECT_EQ(rules_.truth().apps().at(shop_).releases.size(), 1U);
}

TEST_F(DeployTest, WithoutAReachableAgentImagesStayUnpinned) {
  agents_.unreachable = {"h1", "h2"};
  Up(Web("good:1"));
  EXPECT_EQ(Reported<ImagesNotPinned>().size(), 1U);
  EXPECT_THAT(Stored("/keelson/apps/shop/releases/1"), ::testing::Not(HasSubstr("pinned")));
}

TEST_F(DeployTest, AnImageThatTwoServicesShareIsBuiltAndUploadedOnce) {
  compose::Package package = Shop(R"("a":{"image":"own"},"b":{"image":"own"})");
  package.builds = {{.service = "a", .image = "own"}, {.service = "b", .image = "own"}};
  Value(Deploy(context_, {.package = package}));
  EXPECT_THAT(workstation_.calls, ElementsAre("build own"));
  EXPECT_EQ(std::count(agents_.calls.begin(), agents_.calls.end(), "upload sha256:built"), 1);
  EXPECT_THAT(Stored("/keelson/apps/shop/releases/1"),
              HasSubstr(R"("b":{"image":"own","pinned":"sha256:built","all_keys":true})"));
}

TEST_F(DeployTest, AFileThatTheStoreHasIsNotReadAgain) {
  workstation_.files["/conf"] = "text";
  compose::Package package = Web("good:1");
  package.files = {{.sha256 = content::DigestOf("text"), .size = 4, .path = "/conf"}};
  Up(package);
  Up(package);
  EXPECT_THAT(workstation_.calls, ElementsAre("read /conf"));
  EXPECT_EQ(Stored(model::FilePartKey(content::DigestOf("text"), 0)), "text");
}

TEST_F(DeployTest, WrongBytesUnderTheDigestOfAFileAreReplaced) {
  const std::string digest = content::DigestOf("text");
  workstation_.files["/conf"] = "text";
  compose::Package package = Web("good:1");
  package.files = {{.sha256 = digest, .size = 4, .path = "/conf"}};
  for (const int64_t part : {0, 1}) {
    Value(client_.kv().PutAsync(model::FilePartKey(digest, part), "next"));
    Up(package);
    EXPECT_EQ(Stored(model::FilePartKey(digest, part)), part == 0 ? "text" : "");
  }
}

TEST_F(DeployTest, AnEditThatKeepsTheSizeIsNotStoredUnderTheFormerDigest) {
  workstation_.files["/conf"] = "next";
  compose::Package package = Web("good:1");
  package.files = {{.sha256 = content::DigestOf("text"), .size = 4, .path = "/conf"}};
  EXPECT_TRUE(absl::IsAborted(Await(Deploy(context_, {.package = package})).status()));
  EXPECT_EQ(Stored(model::FilePartKey(content::DigestOf("text"), 0)), "none");
}

TEST_F(DeployTest, AFileThatChangedSinceItWasPackedFailsTheDeployment) {
  workstation_.files["/conf"] = "longer text";
  compose::Package package = Web("good:1");
  package.files = {{.sha256 = content::DigestOf("text"), .size = 4, .path = "/conf"}};
  EXPECT_TRUE(absl::IsAborted(Await(Deploy(context_, {.package = package})).status()));
  EXPECT_EQ(Stored(kDesiredKey), "none");
}

TEST_F(DeployTest, ContainersOfDockerComposeAreReplacedOnlyOnRequest) {
  agents_.compose_containers["h2"] = {"shop-web-1"};
  const absl::Status refused = Await(Deploy(context_, {.package = Web("good:1")})).status();
  EXPECT_THAT(std::string(refused.message()), HasSubstr("shop-web-1 on h2"));
  EXPECT_EQ(Stored(kDesiredKey), "none");
  Value(
      Deploy(context_, {.package = Web("good:1"), .compose_containers = ComposePolicy::kTakeOver}));
  EXPECT_THAT(agents_.compose_containers["h2"], IsEmpty());
  EXPECT_EQ(Reported<TakenOver>().size(), 1U);
}

TEST_F(DeployTest, APlanListsEachSlotWithItsActionAndChangesNothing) {
  using Step = PlanStep::Action;
  Up(Shop(R"("db":{"image":"good:1"},"old":{"image":"good:1"},"web":{"image":"good:1"})"));
  const std::string desired = Stored(kDesiredKey);
  agents_.calls.clear();
  compose::Package next =
      Shop(R"("db":{"image":"good:1"},"new":{"image":"shop-new"},"web":{"image":"good:2"})");
  next.builds = {{.service = "new", .image = "shop-new"}};
  const Plan plan = Value(PlanDeployment(context_, {.package = next}));
  std::map<std::string, Step> actions;
  for (const PlanStep& step : plan.steps) actions[step.allocation.service()] = step.action;
  const std::map<std::string, Step> expected = {
      {"db", Step::kKeep}, {"new", Step::kCreate}, {"old", Step::kRemove}, {"web", Step::kReplace}};
  EXPECT_EQ(actions, expected);
  EXPECT_TRUE(plan.CanRun());
  EXPECT_EQ(Reported<ImageNotice>().at(0).kind, ImageNotice::Kind::kWouldBuild);
  EXPECT_EQ(Stored(kDesiredKey), desired);
  EXPECT_THAT(agents_.calls, IsEmpty());
  EXPECT_THAT(workstation_.calls, IsEmpty());
}

TEST_F(DeployTest, APullSkipsBuiltImagesAndStoresNothing) {
  const compose::Package package = Shop(R"("db":{"image":"good:1"},"web":{"image":"shop-web"})");
  const std::vector<PulledImage> pulled = Value(PullImages(context_, {.package = package}));
  ASSERT_EQ(pulled.size(), 1U);
  EXPECT_EQ(pulled[0].reference, "good@sha256:1");
  EXPECT_EQ(Stored(kDesiredKey), "none");
}

TEST_F(DeployTest, ABuildMakesAndPushesOnlyTheSelectedImages) {
  const BuildRequest request{
      .builds = {{.service = "a", .image = "x"}, {.service = "b", .image = "y"}},
      .services = {"b"},
      .push = true};
  EXPECT_EQ(Value(BuildImages(context_, request)), 1);
  EXPECT_THAT(workstation_.calls, ElementsAre("build y", "push y"));
}

}  // namespace

}  // namespace keelson::control
