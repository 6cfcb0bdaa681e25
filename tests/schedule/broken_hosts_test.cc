// Hosts that are live, but whose engine, disk or network is broken.
#include "cluster/model/task_health.h"
#include "tests/schedule/data_fixture.h"

namespace keelson::testing {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Ne;

class BrokenHostsTest : public DataFixture {
 protected:
  static constexpr char kRows[] = R"({"type":"volume","source":"shop_rows","target":"/rows"})";
  static constexpr char kLocal[] = R"({"shop_rows":{}})";
  static constexpr char kNfs[] =
      R"({"shop_rows":{"driver_opts":{"type":"nfs","o":"addr=10.0.0.9","device":":/rows"}}})";
  static constexpr char kNetworked[] = R"(,"networks":{"shop_default":{}})";
  static constexpr char kThree[] = R"(,"networks":{"shop_default":{}},"deploy":{"replicas":3})";
  static inline const model::Condition kBrief{.ok = false, .message = "broken"};
  static inline const model::Condition kLasting{.ok = false, .message = "broken", .lasting = true};

  void SetEngine(const std::string& host, const model::Condition& condition) {
    cluster_.ChangeHost(host, [&](model::HostInfo& info) { info.conditions.engine = condition; });
    cluster_.Settle();
  }
  // The containers of the host run, or have stopped with the engine.
  void SetRunning(const std::string& host, bool running) {
    for (const auto* const entry : cluster_.view().TasksOn(host)) {
      cluster_.Say(entry->first,
                   {.phase = running ? model::Phase::kRunning : model::Phase::kStarting,
                    .running = running,
                    .health = running ? model::Health::kReady : model::Health::kNotReady,
                    .container = "c"});
    }
  }
  void FillDisk(const std::string& host) {
    cluster_.ChangeHost(host, [](model::HostInfo& info) { info.conditions.disk = kBrief; });
  }
  // Returns the host of the task that had no status yet.
  std::string RefuseNewTask() {
    for (const auto& [id, task] : cluster_.view().tasks()) {
      if (!task.allocation || task.status) continue;
      const model::TaskId refused = id;
      cluster_.Say(refused,
                   {.phase = model::Phase::kFailed, .health = model::Health::kRefusedRepeatedly});
      return refused.host;
    }
    ADD_FAILURE() << "no task is new";
    return "";
  }
  void FailProbesOf(const std::set<std::string>& targets, const model::Condition& failure) {
    for (const std::string from : {"h1", "h2", "h3"}) {
      cluster_.ChangeHost(from, [&](model::HostInfo& info) {
        for (const std::string to : {"h1", "h2", "h3"}) {
          if (to != from)
            info.conditions.peers[to] = targets.contains(to) ? failure : model::Condition();
        }
      });
    }
    cluster_.Settle();
  }
  int Serving() const {
    int count = 0;
    for (const auto& [id, task] : cluster_.view().tasks())
      count += model::IsServing(cluster_.view(), id, task) ? 1 : 0;
    return count;
  }
};

TEST_F(BrokenHostsTest, AHostWithAFullDiskKeepsItsContainersAndGetsNoNewOnes) {
  Up(Service("web", "", kThree));
  FillDisk("h3");
  Up(Service("web", "", kThree) + "," + Service("api", "", kThree));
  EXPECT_THAT(cluster_.HostsOf("web"), ElementsAre("h1", "h2", "h3"));
  EXPECT_THAT(cluster_.HostsOf("api"), ElementsAre(Ne("h3"), Ne("h3"), Ne("h3")));
}

TEST_F(BrokenHostsTest, TheContainersOfAHostWithBlockedDnsStayAndServe) {
  Up(Service("web", "", kThree));
  cluster_.ChangeHost("h3", [](model::HostInfo& info) { info.conditions.dns = kLasting; });
  EXPECT_EQ(cluster_.Step(), 0U);
  EXPECT_EQ(Serving(), 3);
}

TEST_F(BrokenHostsTest, ATaskWithoutAContainerLeavesAHostWhoseDiskFillsUp) {
  cluster_.Up("shop", "{" + Service("web", "") + "}");
  cluster_.Step();
  const std::string first = HostOf("web");
  FillDisk(first);
  cluster_.Step();
  EXPECT_THAT(cluster_.HostsOf("web"), ::testing::Contains(Ne(first)));
}

TEST_F(BrokenHostsTest, AHostThatRefusedAContainerOnAFullDiskIsTriedAgainOnceItHasRoom) {
  Up(Service("web", ""));
  cluster_.Lose(HostOf("web"));
  cluster_.Step();
  const std::string full = RefuseNewTask();
  FillDisk(full);
  cluster_.Step();
  ASSERT_NE(RefuseNewTask(), full);
  cluster_.Settle();

  cluster_.ChangeHost(full, [](model::HostInfo& info) { info.conditions.disk = {}; });
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("web"), Contains(full));
}

TEST_F(BrokenHostsTest, ATaskThatAllHealthyHostsHaveRefusedStaysWhereItIs) {
  Up(Service("web", ""));
  cluster_.Lose(HostOf("web"));
  cluster_.Step();
  const std::string first = RefuseNewTask();
  cluster_.Step();
  const std::string last = RefuseNewTask();
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("web"), AllOf(Contains(last), Each(Ne(first))));
}

TEST_F(BrokenHostsTest, AnUpdateLeavesTheDatabaseOnAFullDiskRunning) {
  Up(Service("db", kRows), kLocal);
  FillDisk(HostOf("db"));
  Up(Service("db", kRows, "", "b"), kLocal);
  EXPECT_THAT(cluster_.ImagesOf("db"), ElementsAre("a"));
  EXPECT_THAT(Waiting(), HasSubstr("has a full disk: broken"));
}

TEST_F(BrokenHostsTest, AContainerThatStoppedWithItsEngineIsReplacedAfterTheGracePeriod) {
  Up(Service("web", ""));
  const std::string first = HostOf("web");
  SetRunning(first, false);
  SetEngine(first, kBrief);
  EXPECT_EQ(HostOf("web"), first);
  SetEngine(first, kLasting);
  EXPECT_THAT(cluster_.HostsOf("web"), ElementsAre(Ne(first)));
}

TEST_F(BrokenHostsTest, AContainerThatOutlivesItsEngineStays) {
  Up(Service("web", ""));
  const std::string first = HostOf("web");
  SetRunning(first, true);
  SetEngine(first, kLasting);
  EXPECT_EQ(HostOf("web"), first);
  EXPECT_EQ(Serving(), 1);
}

TEST_F(BrokenHostsTest, ADatabaseWaitsForItsEngine) {
  Up(Service("db", kRows), kLocal);
  const std::vector<std::string> ids = cluster_.IdsOf("db");
  const std::string host = HostOf("db");
  SetRunning(host, false);
  SetEngine(host, kLasting);
  EXPECT_EQ(cluster_.IdsOf("db"), ids);
  EXPECT_THAT(Waiting(), HasSubstr(host + " has no working container engine"));
}

TEST_F(BrokenHostsTest, TheWriterOfSharedStorageGetsNoSuccessorWhileItsEngineMayRestartIt) {
  Up(Service("db", kRows), kNfs);
  const std::string host = HostOf("db");
  SetRunning(host, false);
  SetEngine(host, kLasting);
  EXPECT_EQ(HostOf("db"), host);
  EXPECT_THAT(Waiting(), HasSubstr("may still write to shop_rows"));
}

TEST_F(BrokenHostsTest, AGlobalServiceIsUpdatedWithoutAHostThatHasLostItsEngine) {
  const std::string global = R"(,"deploy":{"mode":"global"})";
  Up(Service("watch", "", global));
  SetRunning("h2", false);
  SetEngine("h2", kLasting);
  Up(Service("watch", "", global, "b"));
  EXPECT_THAT(cluster_.ImagesOf("watch"), ElementsAre("b", "a", "b"));
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(BrokenHostsTest, ContainersLeaveAnIsolatedHostAfterTheGracePeriod) {
  Up(Service("web", "", kThree));
  FailProbesOf({"h2"}, kBrief);
  EXPECT_THAT(cluster_.HostsOf("web"), ElementsAre("h1", "h2", "h3"));
  EXPECT_EQ(Serving(), 2);
  FailProbesOf({"h2"}, kLasting);
  EXPECT_THAT(cluster_.HostsOf("web"), Each(Ne("h2")));
  EXPECT_EQ(Serving(), 3);
}

TEST_F(BrokenHostsTest, ContainersLeaveAHostWithoutANetworkUnlessNoHostHasOne) {
  const auto set_network = [this](const std::string& host, const model::Condition& condition) {
    cluster_.ChangeHost(host, [&](model::HostInfo& info) { info.conditions.network = condition; });
  };
  Up(Service("web", "", kThree));
  for (const char* host : {"h1", "h2", "h3"}) set_network(host, kLasting);
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("web"), ElementsAre("h1", "h2", "h3"));
  set_network("h1", {});
  set_network("h2", kBrief);
  cluster_.Settle();
  EXPECT_THAT(cluster_.HostsOf("web"), ::testing::UnorderedElementsAre("h1", "h1", "h2"));
}

TEST_F(BrokenHostsTest, NothingMovesIfTheWholeNetworkIsBroken) {
  Up(Service("web", "", kThree));
  const std::vector<std::string> ids = cluster_.IdsOf("web");
  FailProbesOf({"h1", "h2", "h3"}, kLasting);
  EXPECT_EQ(cluster_.IdsOf("web"), ids);
  EXPECT_EQ(Serving(), 0);
}

TEST_F(BrokenHostsTest, AnApplicationStaysWithItsDataOnAnIsolatedHost) {
  Up(Service("db", kRows, kNetworked) + "," + Service("web", "", kThree), kLocal);
  const std::vector<std::string> ids = cluster_.IdsOf("web");
  FailProbesOf({HostOf("db")}, kLasting);
  EXPECT_EQ(cluster_.IdsOf("web"), ids);
}

TEST_F(BrokenHostsTest, AContainerThatCannotLeaveItsHostCanStillBeStopped) {
  Up(Service("web", "", kNetworked + On("h2")));
  FailProbesOf({"h2"}, kLasting);
  Edit([](model::DesiredState& desired) { desired.stopped = true; });
  EXPECT_TRUE(cluster_.view().tasks().begin()->second.allocation->stopped);
}

TEST_F(BrokenHostsTest, AServiceIsNotReadyWhileAHostCannotOpenItsPort) {
  Up(Service("web", "", R"(,"ports":[{"target":80,"published":8080,"protocol":"tcp"}])"));
  const auto fail = [this](const std::string& protocol) {
    cluster_.ChangeHost("h3", [&](model::HostInfo& info) {
      info.conditions.failed_ports = {{.port = 8080, .protocol = protocol, .error = "held"}};
    });
  };
  fail("udp");
  EXPECT_EQ(Serving(), 1);
  fail("tcp");
  EXPECT_EQ(Serving(), 0);
}

}  // namespace
}  // namespace keelson::testing
