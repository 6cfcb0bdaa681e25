// The steps that create and start a container.
#include "absl/strings/str_format.h"
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

using model::Phase;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

using StartStepsTest = testing::ContainersFixture;

TEST_F(StartStepsTest, TheAgentItselfRefusesWhatTheConfinementForbids) {
  const std::string record = R"({"app":"shop"})";
  ASSERT_TRUE(
      records_.Apply("/keelson/settings/_/confined/shop", &record, [](const auto&) {}).ok());
  Want({Web("a", R"({"image":"nginx","privileged":true})")});
  EXPECT_THAT(states_["a"].message, HasSubstr("may not use privileged"));
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
  Want({Web("b", R"({"image":"nginx"})")});
  ASSERT_NE(engine_.Find(kWeb), nullptr);
  EXPECT_THAT(ToJson(engine_.Find(kWeb)->body), HasSubstr(R"("keelson.pre-stop":"[]")"))
      << "the image's label must not count";
}

TEST_F(StartStepsTest, AnExclusiveContainerIsStartedByItsAgentAloneAndGetsItsFencingToken) {
  Want({Web("a", R"({"image":"nginx","x-exclusive":true,"restart":"always"})")});
  const std::string id = engine_.Find(kWeb)->id;
  EXPECT_EQ(guarded_, id);
  EXPECT_THAT(ToJson(engine_.Find(kWeb)->body), HasSubstr("KEELSON_FENCING_TOKEN=42"));
  engine_.Exit(kWeb, 1);
  EXPECT_EQ(engine_.Find(kWeb)->status, "exited") << "Docker may not start it again";
  SendEvent(kWeb);
  Run(absl::Seconds(1));
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
  EXPECT_EQ(engine_.Find(kWeb)->id, id);
}

TEST_F(StartStepsTest, AnExclusiveContainerWhoseHostHadLostTheLockIsRecreated) {
  Want({Web("a", R"({"image":"nginx","x-exclusive":true,"restart":"always"})")});
  const std::string id = engine_.Find(kWeb)->id;
  fencing_token_ = 50;
  engine_.Exit(kWeb, 137);
  SendEvent(kWeb);
  Run(absl::Seconds(1));
  ASSERT_NE(engine_.Find(kWeb), nullptr);
  EXPECT_NE(engine_.Find(kWeb)->id, id);
  EXPECT_THAT(ToJson(engine_.Find(kWeb)->body), HasSubstr("KEELSON_FENCING_TOKEN=50"));
}

TEST_F(StartStepsTest, ASuccessorTakesTheNameWhileTheOldOneStillRuns) {
  Want({Web("a", R"({"image":"nginx"})")});
  const std::string old = engine_.Find(kWeb)->id;
  Want({Web("a", R"({"image":"nginx"})"), Web("b", R"({"image":"nginx"})")});
  EXPECT_NE(engine_.Find(kWeb)->id, old);
  EXPECT_EQ(engine_.Find(old)->status, "running");
}

TEST_F(StartStepsTest, VolumesFromAServiceNamesItsContainer) {
  model::Allocation lender = Web("a", R"({"image":"nginx"})");
  lender.slot.service.name = "lender";
  Want({lender});
  Want({lender, Web("b", R"({"image":"nginx","volumes_from":["lender:ro","container:other"]})")});
  ASSERT_NE(engine_.Find(kWeb), nullptr);
  EXPECT_THAT(engine_.Find(kWeb)->body.Find("HostConfig")->TextsOf("VolumesFrom"),
              ElementsAre(engine_.Find("shop-lender-1")->id + ":ro", "other"));
}

TEST_F(StartStepsTest, AttemptsThatFailTakeNoAddresses) {
  engine::Request create{.method = "POST", .path = "/containers/create"};
  create.query = {{"name", kWeb}};
  create.body = R"({"Image":"nginx","HostConfig":{"RestartPolicy":{"Name":"no"}}})";
  ASSERT_TRUE(host_.Finish(engine_.Send(create)).ok());
  Want({Web("a", R"({"image":"nginx"})")});
  Run(absl::Hours(5));
  EXPECT_THAT(states_["a"].message, HasSubstr("that Keelson does not manage"));
}

TEST_F(StartStepsTest, AContainerWhoseAddressIsInUseGetsAnother) {
  const std::string first = absl::StrFormat("%064x", 1);
  engine_.FailNext("POST /containers/" + first + "/start",
                   {403, R"({"message":"Address already in use"})"});
  Want({Web("a", R"({"image":"nginx"})")});
  Run(absl::Seconds(5));
  EXPECT_EQ(engine_.Find(first), nullptr);
  EXPECT_EQ(states_["a"].phase, Phase::kRunning);
  EXPECT_EQ(states_["a"].address, "10.210.1.3");
}

TEST_F(StartStepsTest, AMissingImageIsReportedAndTriedAgain) {
  Want({Web("a", R"({"image":"nothere:1"})")});
  EXPECT_THAT(states_["a"].message, HasSubstr("can't get the image nothere:1: not found"));
  EXPECT_FALSE(states_["a"].failing());
  Run(absl::Seconds(10));
  EXPECT_TRUE(states_["a"].failing());
  engine_.images().Add("nothere:1");
  Run(absl::Minutes(1));
  EXPECT_EQ(states_["a"].phase, Phase::kRunning);
}

TEST_F(StartStepsTest, AVolumeWithoutANameOutlivesItsContainer) {
  engine_.images().Add("db", *ParseJson(R"({"Volumes":{"/var/lib/db":{}}})"));
  Want({Web("a", R"({"image":"db"})")});
  const JsonValue* const host = engine_.Find(kWeb)->body.Find("HostConfig");
  EXPECT_THAT(ToJson(*host), HasSubstr(R"("Source":"shop_web_1_var_lib_db")"));
}

TEST_F(StartStepsTest, AForeignContainerOfTheSameNameIsLeftAlone) {
  engine::Request create{.method = "POST", .path = "/containers/create"};
  create.query = {{"name", kWeb}};
  create.body = R"({"Image":"nginx","HostConfig":{"RestartPolicy":{"Name":"no"}}})";
  ASSERT_TRUE(host_.Finish(engine_.Send(create)).ok());
  const std::string foreign = engine_.Find(kWeb)->id;
  Want({Web("a", R"({"image":"nginx"})")});
  EXPECT_EQ(engine_.Find(kWeb)->id, foreign);
  EXPECT_THAT(states_["a"].message, HasSubstr("that Keelson does not manage"));
  EXPECT_TRUE(states_["a"].refused());
}

TEST_F(StartStepsTest, NothingIsCreatedBesideDockerComposesContainerOfTheService) {
  engine::Request create{.method = "POST", .path = "/containers/create"};
  create.query = {{"name", "shop_web_1"}};
  create.body = R"({"Image":"nginx","HostConfig":{"RestartPolicy":{"Name":"no"}},"Labels":{)"
                R"("com.docker.compose.project":"shop","com.docker.compose.service":"web",)"
                R"("com.docker.compose.container-number":"1"}})";
  ASSERT_TRUE(host_.Finish(engine_.Send(create)).ok());
  engine_.images().Add("db", *ParseJson(R"({"Volumes":{"/var/lib/db":{}}})"));
  Want({Web("a", R"({"image":"db"})")});
  EXPECT_TRUE(states_["a"].refused());
  EXPECT_THAT(states_["a"].message, HasSubstr("as shop_web_1; `kvctl up --take-over`"));
  EXPECT_TRUE(engine_.volumes().empty());
  const engine::Request removal{.method = "DELETE", .path = "/containers/shop_web_1"};
  ASSERT_TRUE(host_.Finish(engine_.Send(removal)).ok());
  Run(absl::Seconds(2));
  EXPECT_TRUE(states_["a"].running);
}

TEST_F(StartStepsTest, CommandsRunAfterTheStartAndBeforeTheStop) {
  Want({Web("a", R"({"image":"nginx","post_start":[{"command":["warm","up"],"user":"www",)"
                 R"("environment":{"A":"b"},"working_dir":"/srv","privileged":true},)"
                 R"({"command":["tell"]}],"pre_stop":[{"command":["save"]}]})")});
  Run(absl::Seconds(2));
  EXPECT_TRUE(states_["a"].ready());
  Want({});
  Run(absl::Seconds(5));
  EXPECT_THAT(
      engine_.happened(),
      ElementsAre(R"({"AttachStdout":true,"AttachStderr":true,"Cmd":["warm","up"],"User":"www",)"
                  R"("Privileged":true,"WorkingDir":"/srv","Env":["A=b"]})",
                  R"({"AttachStdout":true,"AttachStderr":true,"Cmd":["tell"]})",
                  R"({"AttachStdout":true,"AttachStderr":true,"Cmd":["save"]})",
                  "stop shop-web-1"));
}

TEST_F(StartStepsTest, AFailedCommandFailsTheStartAndIsTriedAgain) {
  engine_.EndProgramsWith(3, "no such table\n");
  Want({Web("a", R"({"image":"nginx","post_start":[{"command":["warm","up"]}]})")});
  EXPECT_EQ(states_["a"].message,
            R"(post_start "warm up": web hook exited with status 3: no such table)");
  EXPECT_FALSE(states_["a"].ready());
  EXPECT_EQ(engine_.Find(kWeb)->status, "exited");
  // That it was stopped for this is no failure of its own.
  EXPECT_FALSE(phases_.contains(Phase::kFailed));
  EXPECT_FALSE(phases_.contains(Phase::kRunning)) << "`up -d` would take that for a start";
  Run(absl::Seconds(10));
  EXPECT_TRUE(states_["a"].failing());
  engine_.EndProgramsWith(0, "");
  Run(absl::Minutes(1));
  EXPECT_TRUE(states_["a"].ready());
}

TEST_F(StartStepsTest, AContainerThatStartsDespiteATimeoutGetsItsHooksAndBecomesReady) {
  engine_.TimeOutNext("/start");
  Want({Web("a", R"({"image":"nginx","post_start":[{"command":["warm"]}]})")});
  EXPECT_EQ(states_["a"].message, "the engine did not respond");
  Run(absl::Seconds(5));
  EXPECT_TRUE(states_["a"].ready());
  EXPECT_THAT(engine_.happened(), ElementsAre(HasSubstr("warm")));
}

TEST_F(StartStepsTest, AContainerThatStopsDespiteATimeoutIsReportedAsStopped) {
  model::Allocation web = Web("a", R"({"image":"nginx"})");
  Want({web});
  engine_.TimeOutNext("/stop");
  web.stopped = true;
  Want({web});
  EXPECT_EQ(states_["a"].message, "the engine did not respond");
  SendEvent(kWeb);
  Run(absl::Seconds(5));
  EXPECT_EQ(states_["a"].phase, Phase::kStopped);
}

TEST_F(StartStepsTest, AFullDiskRefusesTheContainerUntilThereIsSpaceAgain) {
  host_.disk.SetFull(true);
  Want({Web("a", R"({"image":"nginx"})")});
  EXPECT_EQ(engine_.size(), 0u);
  EXPECT_TRUE(states_["a"].refused());
  EXPECT_THAT(states_["a"].message, HasSubstr("No space left on device"));
  host_.disk.SetFull(false);
  Run(absl::Seconds(5));
  EXPECT_TRUE(states_["a"].ready());
}

TEST_F(StartStepsTest, AContainerThatHasExitedUnnoticedDoesNotBecomeReady) {
  Want({Web("a", R"({"image":"nginx","restart":"always"})")});
  engine_.Exit(kWeb, 1);
  Run(absl::Seconds(3));
  EXPECT_FALSE(states_["a"].ready());
}

TEST_F(StartStepsTest, NoContainerIsCreatedBeforeItsAllocationIsSaved) {
  host_.disk.SetFull(true);
  Want({Web("a", R"({"image":"nginx","network_mode":"host"})")});  // It needs no other file.
  EXPECT_EQ(engine_.size(), 0u);
  EXPECT_THAT(states_["a"].message, HasSubstr("can't write to its data directory"));
  host_.disk.SetFull(false);
  Run(absl::Seconds(5));
  EXPECT_EQ(engine_.size(), 1u);
}

TEST_F(StartStepsTest, ACreationEndsBeforeItsVolumesIfTheAllocationIsGone) {
  const std::string spec =
      R"({"image":"nginx","volumes":[{"type":"volume","source":"rows","target":"/a"}]})";
  plan_.MarkChanged();
  containers_->SetDesired(ById({Web("a", spec)}), Source::kStore);
  Want({});
  Run(absl::Seconds(2));
  EXPECT_THAT(engine_.volumes(), ::testing::IsEmpty());
  EXPECT_THAT(states_, ::testing::IsEmpty());
}

}  // namespace
}  // namespace keelson
