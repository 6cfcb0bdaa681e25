// Starts, stops, follows and measures single services, as `kvctl compose` does.
#include "cluster/control/apps/job_preparation.h"
#include "cluster/control/apps/jobs.h"
#include "cluster/control/apps/listing.h"
#include "cluster/control/apps/service_changes.h"
#include "cluster/control/cluster_reader.h"
#include "cluster/control/containers/attachment.h"
#include "cluster/control/containers/stats.h"
#include "cluster/control/waits/cluster_watch.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

using Until = model::Dependency::Condition;

class FakeContainers final : public ContainerAgents, public FakeSeam {
 public:
  using FakeSeam::FakeSeam;

  std::set<std::string> silent;  // hosts
  std::set<std::string> late;
  std::map<std::string, int64_t> awaited;  // The revision that each host was asked for.

  Future<std::vector<api::ContainerReport>> List(Address host, AppId) override {
    return Reply<std::vector<api::ContainerReport>>(silent.contains(host.name)
                                                        ? absl::UnavailableError("silent")
                                                        : absl::UnimplementedError("too old"));
  }
  Future<api::ContainerUsage> Measure(Address host, std::string) override {
    using Usage = api::ContainerUsage;
    if (silent.contains(host.name)) return Reply<Usage>(absl::UnavailableError("silent"));
    return Reply<Usage>(Usage{.cpus = 0.5, .memory = 100});
  }
  Future<std::vector<api::UsageSample>> ReadUsageHistory(Address host, AppId) override {
    using Samples = std::vector<api::UsageSample>;
    if (silent.contains(host.name)) return Reply<Samples>(absl::UnavailableError("silent"));
    return Reply<Samples>(Samples{{"web", 30, 0.5, 100}});
  }
  Future<api::ProcessTable> ListProcesses(Address, std::string) override {
    return Reply<api::ProcessTable>(api::ProcessTable());
  }
  Future<Done> Signal(Address, std::string, std::string signal) override { return Note(signal); }
  Future<Done> SetPaused(Address, std::string, bool) override { return Note("pause"); }
  Future<Done> RemoveImage(Address, std::string name) override { return Note(name); }
  Future<bool> AwaitNetwork(Address host, int64_t revision, absl::Duration) override {
    awaited[host.name] = revision;
    if (silent.contains(host.name)) return Reply<bool>(absl::UnavailableError("silent"));
    return Reply<bool>(!late.contains(host.name));
  }

 private:
  Future<Done> Note(const std::string& call) {
    calls.push_back(call);
    return Reply<Done>(Done());
  }
};

class ServicesTest : public ControlTest {
 protected:
  ServicesTest() : containers_(client::EventLoop(client_)) { context_.containers = &containers_; }

  static compose::Package WebAndDb(const std::string& web = "good:2",
                                   const std::string& db = "good:1") {
    return Shop(absl::StrCat(R"("db":{"image":")", db, R"("},"web":{"image":")", web,
                             R"(","depends_on":{"db":{"condition":"service_started"}}})"));
  }
  std::vector<Container> Containers(const std::string& service) {
    return Value(ListContainers(context_, shop_, {service}));
  }
  void Exit(const std::string& name, int64_t code) {
    for (const auto& host : hosts_) {
      if (const auto* const found = host->engine().Find(name)) host->End(found->id, code);
    }
  }
  void ExitAndWait(const std::string& service, int64_t code) {
    Exit(absl::StrCat("shop-", service, "-1"), code);
    Value(WaitForExits(context_, shop_, {service}));
  }
  // Waits for `future`, and returns whether web has ever run without db meanwhile.
  bool WebRanAlone(Future<Done> future) {
    bool alone = false;
    RunUntil([&] {
      alone |= Running() == std::vector<std::string>{"web good:2"};
      return future.IsReady();
    });
    Value(std::move(future));
    return alone;
  }

  FakeContainers containers_;
};

TEST_F(ServicesTest, ADependencyStopsLastAndStartsFirstInTheSameContainer) {
  Up(WebAndDb());
  const std::string before = Containers("web").at(0).task.container;
  const ServiceSelection both{shop_, {"db", "web"}};
  EXPECT_FALSE(WebRanAlone(StopInOrder(context_, both)));
  EXPECT_THAT(Running(), IsEmpty());
  const Rollout start = Value(StartInOrder(context_, both));
  EXPECT_FALSE(WebRanAlone(WaitForServices(context_, start, {{"web", Until::kStarted}})));
  EXPECT_THAT(Running(), ElementsAre("db good:1", "web good:2"));
  EXPECT_EQ(Containers("web").at(0).task.container, before);
}

TEST_F(ServicesTest, StartingOrDeployingOneServiceLeavesTheOthersStopped) {
  Up(WebAndDb());
  Finish(StopServices(context_, shop_, {}));
  Finish(StartServices(context_, shop_, {"web"}));
  EXPECT_THAT(Running(), ElementsAre("web good:2"));
  Finish(StopServices(context_, shop_, {}));
  Finish(Deploy(context_, {.package = WebAndDb(), .services = {"db"}}));
  EXPECT_THAT(Running(), ElementsAre("db good:1"));
}

TEST_F(ServicesTest, AServiceRunsWithoutADependencyThatWasLeftOut) {
  Finish(Deploy(context_, {.package = WebAndDb(),
                           .services = {"web"},
                           .scope = {.reach = DeployScope::Reach::kWithoutDependencies}}));
  EXPECT_THAT(Running(), ElementsAre("web good:2"));
}

TEST_F(ServicesTest, ADeployedServiceIsKeptOnRequestAndACreatedOneDoesNotStart) {
  Finish(Deploy(context_, {.package = WebAndDb(), .services = {"db"}}));
  Finish(Deploy(
      context_,
      {.package = WebAndDb("good:2", "good:2"), .scope = {.keep_deployed = true}, .start = false}));
  EXPECT_THAT(Running(), ElementsAre("db good:1"));
  Finish(StartInOrder(context_, {shop_, {"web"}}));
  EXPECT_THAT(Running(), ElementsAre("db good:1", "web good:2"));
}

TEST_F(ServicesTest, AFailedReleaseStaysIfItMustNotBeRolledBack) {
  Up(Web("good:1"));
  const Rollout rollout = Value(Deploy(context_, {.package = Web("broken:1"), .roll_back = false}));
  const absl::Status started =
      Await(WaitForServices(context_, rollout, {{"web", Until::kStarted}})).status();
  EXPECT_THAT(std::string(started.message()), HasSubstr("web on h"));
  EXPECT_EQ(Value(WaitForRollout(context_, rollout)).outcome, RolloutOutcome::kFailed);
}

TEST_F(ServicesTest, AfterAFailedUpdateEachContainerHasItsOwnName) {
  Up(Web("good:1"));
  Finish(Deploy(context_, {.package = Web("broken:1"), .roll_back = false}));
  const std::vector<Container> both = Containers("web");
  ASSERT_EQ(both.size(), 2U);
  EXPECT_EQ(both[0].name, "shop-web-1");
  EXPECT_EQ(both[0].allocation.spec->image, "broken:1");
  EXPECT_EQ(both[1].name, both[1].task.container.substr(0, 12) + "_shop-web-1");
}

TEST_F(ServicesTest, ARestartIsRefusedWhileAnEarlierReleaseServes) {
  Up(Web("good:1"));
  Finish(Deploy(context_, {.package = Web("broken:1"), .roll_back = false}));
  ServiceSelection web{shop_, {"web"}};
  EXPECT_TRUE(absl::IsFailedPrecondition(Await(RestartInOrder(context_, &web)).status()));
  EXPECT_THAT(Running(), ::testing::Contains("web good:1"));
}

TEST_F(ServicesTest, ARestartAfterARollbackStartsTheRestoredRelease) {
  Up(Web("good:1"));
  Finish(Deploy(context_, {.package = Web("broken:1")}));
  ServiceSelection web{shop_, {"web"}};
  EXPECT_EQ(Finish(Value(RestartInOrder(context_, &web)).value()), RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("web good:1"));
}

TEST_F(ServicesTest, ARestartKeepsAContainerThatWasRecreatedByForce) {
  Up(WebAndDb());
  Finish(Deploy(context_, {.package = WebAndDb(), .force_recreate = true}));
  const std::string before = Containers("web").at(0).task.container;
  ServiceSelection selection{shop_, {"web", "absent"}};
  EXPECT_EQ(Finish(Value(RestartInOrder(context_, &selection)).value()),
            RolloutOutcome::kSucceeded);
  EXPECT_THAT(selection.services, ElementsAre("web"));
  EXPECT_EQ(Containers("web").at(0).task.container, before);
}

TEST_F(ServicesTest, DeployingOneServiceDoesNotRepeatTheRolledBackUpdateOfAnother) {
  Up(WebAndDb());
  ASSERT_EQ(Finish(Deploy(context_, {.package = WebAndDb("broken:1")})),
            RolloutOutcome::kRolledBack);
  EXPECT_EQ(Finish(Deploy(context_, {.package = WebAndDb("broken:1", "good:2"),
                                     .services = {"db"},
                                     .roll_back = false})),
            RolloutOutcome::kSucceeded);
  EXPECT_THAT(Running(), ElementsAre("db good:2", "web good:2"));
}

TEST_F(ServicesTest, AJobWarnsOfAHostPathUnlessAVolumeTiesItToOneHost) {
  const std::string start =
      R"("web":{"image":"good:1","volumes":[{"source":"/srv/a","target":"/a","type":"bind"})";
  const compose::Package tied =
      Shop(start + R"(,{"source":"b","target":"/b","type":"volume"}]})", R"(,"volumes":{"b":{}})");
  Value(PrepareJob(context_, {.package = tied, .service = "web"}));
  EXPECT_THAT(Reported<DataNotice>(), IsEmpty());
  Value(PrepareJob(context_, {.package = Shop(start + "]}"), .service = "web"}));
  EXPECT_THAT(Reported<DataNotice>(), ElementsAre(::testing::Field(&DataNotice::path, "/srv/a")));
}

TEST_F(ServicesTest, NoReleaseListsAVolumeThatAJobOnlyBorrows) {
  const compose::Package package = Shop(
      R"("web":{"image":"good:1","volumes":[{"source":"theirs","target":"/a","type":"volume"}]})",
      R"(,"volumes":{"theirs":{}})");
  const model::ApplicationSpec of_job = Value(
      PrepareJob(context_, {.package = package, .service = "web", .borrowed_volumes = {"theirs"}}));
  EXPECT_TRUE(of_job.volumes.contains("theirs"));
  EXPECT_THAT(Value(ReadApplication(context_, shop_)).DesiredRelease()->application.volumes,
              IsEmpty());
}

TEST_F(ServicesTest, AWaitForTheStartFailsIfAnotherUserChangesTheService) {
  const Rollout first = Value(Deploy(context_, {.package = Web("good:1")}));
  Value(Deploy(context_, {.package = Web("good:2")}));
  EXPECT_TRUE(absl::IsAborted(
      Await(WaitForServices(context_, first, {{"web", Until::kStarted}})).status()));
}

TEST_F(ServicesTest, AContainerIsFoundWhileItsFirstDeploymentIsUnderWay) {
  Value(Deploy(context_, {.package = WebAndDb()}));
  EXPECT_EQ(Value(FindRunningContainer(context_, {shop_, "web"}, {})).name, "shop-web-1");
  Value(StopInOrder(context_, {shop_, {"web"}}));
  EXPECT_TRUE(absl::IsNotFound(Await(FindRunningContainer(context_, {shop_, "web"}, {})).status()));
}

TEST_F(ServicesTest, AContainerOnALostHostIsUnavailableAndNotMissing) {
  Up(Shop(R"("web":{"image":"good:1",)"
          R"("deploy":{"placement":{"constraints":["node.hostname == h2"]}}})"));
  WhenIdle(*hosts_[1]).LosePower();
  Value(context_.Sleep(absl::Minutes(2)));
  const absl::Status lost = Refused(absl::UnavailableError("h2 is lost"));
  const model::Millis before = context_.now();
  EXPECT_EQ(Await(FindRunningContainer(context_, {shop_, "web"}, {})).status(), lost);
  EXPECT_EQ(Await(FindTask(context_, {shop_, "web"}, {})).status(), lost);
  EXPECT_LT(context_.now() - before, 10'000);
}

TEST_F(ServicesTest, AStopKeepsAFailedContainerAndAStartRunsItAgain) {
  Up(WebAndDb());
  const std::string before = Containers("db").at(0).task.container;
  ExitAndWait("db", 7);
  Value(StopInOrder(context_, {shop_, {"db", "web"}}));
  EXPECT_EQ(Containers("db").at(0).report.exit_code, 7);
  Finish(StartInOrder(context_, {shop_, {"db"}}));
  ExitAndWait("db", 0);
  Finish(StartInOrder(context_, {shop_, {"db"}}));
  EXPECT_THAT(Running(), ElementsAre("db good:1"));
  EXPECT_EQ(Containers("db").at(0).task.container, before);
}

TEST_F(ServicesTest, ARemovedServiceHasNoContainerUntilItsNextStart) {
  Up(WebAndDb());
  Value(RemoveContainers(context_, {shop_, {"web"}}, VolumesToRemove::kNone));
  EXPECT_THAT(Containers("web"), IsEmpty());
  EXPECT_THAT(Running(), ElementsAre("db good:1"));
  Finish(StartInOrder(context_, {shop_, {"web"}}));
  EXPECT_EQ(Running().size(), 2U);
}

TEST_F(ServicesTest, OnlySigkillOverridesTheRestartPolicy) {
  Up(Web("good:1"));
  EXPECT_EQ(Value(KillServices(context_, {shop_, {"web"}}, "HUP")), 1U);
  EXPECT_EQ(Running().size(), 1U);
  EXPECT_EQ(Value(KillServices(context_, {shop_, {"web"}}, "SIGKILL")), 1U);
  EXPECT_THAT(Running(), IsEmpty());
  EXPECT_THAT(containers_.calls, ElementsAre("HUP", "SIGKILL"));
}

TEST_F(ServicesTest, AJobBeforeAnyDeploymentStartsOnlyItsDependencies) {
  JobRequest request{.service = {shop_, "web"}};
  request.application = Value(PrepareJob(context_, {.package = WebAndDb(), .service = "web"}));
  EXPECT_THAT(Running(), ElementsAre("db good:1"));
  Value(WaitForJobStart(context_, Value(StartJob(context_, request))));
  EXPECT_THAT(Running(), ElementsAre("db good:1", "web-run-00000abc good:2"));
  EXPECT_EQ(Containers("web").at(0).name, "shop-web-run-00000abc");
}

TEST_F(ServicesTest, AJobFromAChangedFileLeavesItsServiceAsItIs) {
  Up(WebAndDb());
  JobRequest request{.service = {shop_, "web"}};
  request.application =
      Value(PrepareJob(context_, {.package = WebAndDb("good:1"), .service = "web"}));
  Value(WaitForJobStart(context_, Value(StartJob(context_, request))));
  EXPECT_THAT(Running(), ElementsAre("db good:1", "web good:2", "web-run-00000abc good:1"));
}

TEST_F(ServicesTest, AnAttachmentSkipsOldLinesAndAbortsOnlyAtAFailure) {
  Up(WebAndDb());
  std::vector<std::string> seen;
  const ServiceNames both = {"db", "web"};
  Attachment attachment(
      context_,
      {.app = shop_,
       .started = both,
       .monitored = both,
       .logged = {"web"},
       .abort = AttachmentOptions::Abort::kOnFailure,
       .on_line = [&](const Container&, const api::LogEntry& line) { seen.push_back(line.text); },
       .on_exit =
           [&](const Container& container) {
             seen.push_back(absl::StrCat(container.name, " ", container.status.exit_code));
           }});
  std::vector<api::LogEntry>& log = agents_.logs[HostOf("web")];
  log.push_back({"2030-01-01T00:00:01.000000000Z", "old"});
  Value(attachment.SkipEarlierOutput());
  auto following = attachment.Follow(Value(Deploy(context_, {.package = WebAndDb()})));
  ExitAndWait("db", 0);
  RunUntil([&] { return !seen.empty(); });
  log.push_back({"2030-01-01T00:00:02.000000000Z", "last words"});
  Exit("shop-web-1", 3);
  Value(std::move(following));
  EXPECT_EQ(attachment.abort_code(), 3);
  EXPECT_THAT(seen, ElementsAre("shop-db-1 0", "last words", "shop-web-1 3"));
  EXPECT_EQ(attachment.ExitCodeOf("db"), 0);
}

TEST_F(ServicesTest, AHostThatDoesNotRespondIsUnknownAndNotZero) {
  Up(Web("good:1", 4));
  containers_.silent = {"h2"};
  const auto sums = SumByService(Value(MeasureContainers(context_, {}, {})));
  ASSERT_EQ(sums.size(), 1U);
  EXPECT_EQ(sums[0].containers, 4);
  EXPECT_EQ(sums[0].measured, 2);
  EXPECT_EQ(sums[0].sum.memory, 200);
  EXPECT_TRUE(sums[0].failures.contains("h2"));
  for (const Container& container : Containers("web")) {
    EXPECT_EQ(container.report.state, container.task.host.name == "h2" ? "unknown" : "running");
  }
}

TEST_F(ServicesTest, TheUsageHistorySumsTheHostsAndNamesThoseThatAreMissing) {
  Up(Web("good:1", 4));
  EXPECT_THAT(Value(ReadUsageHistory(context_, shop_)).samples,
              ElementsAre(api::UsageSample{"web", 30, 1, 200}));
  containers_.silent = {"h2"};
  EXPECT_TRUE(Value(ReadUsageHistory(context_, shop_)).failures.contains("h2"));
}

TEST_F(ServicesTest, ARefreshedSnapshotHasNewChangedAndDeletedRecords) {
  ClusterWatch watch(context_);
  for (const int replicas : {2, 5, 1}) {
    Up(Web("good:1", replicas));
    RunUntil([&] { return std::ssize(Running()) == replicas; });
    Context reading = context_;
    EXPECT_TRUE(Value(watch.Refresh()).linearizable);
    reading.snapshot = watch.Snapshot();
    const auto apps = Value(ListApplications(reading));
    EXPECT_EQ(apps.at(0).tasks, replicas);
    EXPECT_EQ(apps.at(0).status, Value(ListApplications(context_)).at(0).status);
  }
}

TEST_F(ServicesTest, ADeploymentWaitsUntilEveryHostKnowsItsContainers) {
  Up(Shop(R"("web":{"image":"good:1","networks":{"shop_default":{}}})"));
  const model::ClusterView& view = rules_.truth();
  const int64_t ready = view.RevisionOf(TaskStatusKey((*view.TasksOf(shop_).begin())->first));
  EXPECT_EQ(containers_.awaited, (std::map<std::string, int64_t>{{"h1", ready}, {"h2", ready}}));
  EXPECT_TRUE(Reported<HostTrouble>().empty());
}

TEST_F(ServicesTest, ADeploymentNamesTheHostThatDoesNotKnowItsContainersInTime) {
  containers_.silent = {"h1"};
  containers_.late = {"h2"};
  Up(Shop(R"("web":{"image":"good:1","networks":{"shop_default":{}}})"));
  ASSERT_EQ(Reported<HostTrouble>().size(), 1U);
  EXPECT_EQ(Reported<HostTrouble>()[0].host, "h2");
}

}  // namespace
}  // namespace keelson::control
