// A container finds its data under the same host name, and never starts before it is checked.
#include "cluster/model/slot_hostname.h"
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class FindingDataTest : public testing::ContainersFixture {
 protected:
  FindingDataTest() { engine_.SetDisk(&host_.disk); }

  void Reboot() {
    host_.disk.LosePower();
    engine_.Reboot();
  }
  static model::Allocation Queue(const std::string& id, const std::string& keys = "") {
    return Web(id, R"({"image":"nginx","restart":"always",)" + keys +
                       R"("volumes":[{"type":"volume","source":"rows","target":"/d"}]})");
  }
  static model::Allocation QueueOnDevice(const std::string& id) {
    model::Allocation queue = Queue(id);
    queue.volumes["rows"].driver_opts = {{"type", "ext4"}, {"device", "/dev/sdb"}};
    return queue;
  }
  std::string PolicyOfEngine() {
    return engine_.Find(kWeb)->body.Find("HostConfig")->Find("RestartPolicy")->TextOf("Name");
  }
  std::string HostnameAfter(const model::Allocation& allocation) {
    Want({});
    Run(absl::Seconds(5));
    Want({allocation});
    Run();
    return engine_.Find(kWeb)->body.TextOf("Hostname");
  }
  const model::Volume& Recorded() const { return volumes_.view.resources().volumes().at("rows"); }
  void StartNextAgent(const model::Allocation& allocation) {
    next_ = StartAgent(next_states_);
    next_->MarkInterrupted({allocation.id});
    next_->Resync();
    next_->SetDesired(ById({allocation}), Source::kStore);
    Run(absl::Seconds(5));
  }

  std::map<std::string, model::TaskStatus> next_states_;
  std::unique_ptr<agent::Containers> next_;
};

TEST_F(FindingDataTest, ASlotWithDataKeepsItsHostNameInAnUpdate) {
  EXPECT_EQ(HostnameAfter(Queue("a")), "web-1-431679");
  EXPECT_EQ(HostnameAfter(Queue("b")), "web-1-431679");
}

TEST_F(FindingDataTest, TheHostNameOfAnExistingContainerReachesTheRecordAndItsSuccessor) {
  // The engine has chosen this name for the container of an earlier agent.
  Want({Queue("a", R"("hostname":"0123456789ab",)")});
  StartNextAgent(Queue("a"));
  EXPECT_EQ(Recorded().hostnames, (model::StringMap{{"shop/web/1", "0123456789ab"}}));
  EXPECT_EQ(HostnameAfter(Queue("b")), "0123456789ab");
}

TEST_F(FindingDataTest, RestoredDataBringsItsHostName) {
  HostnameAfter(Queue("a"));
  model::Volume restored = Recorded();
  ++restored.generation;
  restored.hostnames["shop/web/1"] = "former";
  volumes_.Put(model::VolumeKey("rows"), model::ToJson(restored));
  EXPECT_EQ(HostnameAfter(Queue("b")), "former");
}

TEST_F(FindingDataTest, OtherContainersGetTheHostNameOfTheirFileOrOfTheEngine) {
  EXPECT_EQ(HostnameAfter(Web("a", R"({"image":"nginx"})")), "");
  EXPECT_EQ(HostnameAfter(Queue("b", R"("hostname":"own",)")), "own");
  EXPECT_EQ(HostnameAfter(Queue("c", R"("uts":"host",)")), "");
  EXPECT_EQ(HostnameAfter(Queue("d", R"("network_mode":"host",)")), "");
  EXPECT_EQ(HostnameAfter(Queue("e", R"("environment":{"DOCKER_HOST":"proxy"},)")), "");
}

TEST_F(FindingDataTest, AnyServiceNameGivesAValidHostName) {
  const model::SlotId slot{{model::AppId("shop"), "_My.queue" + std::string(80, 'x')}, 2};
  EXPECT_THAT(DefaultHostname(slot), ::testing::MatchesRegex("my-queuex{15}-2-[0-9a-f]{6}"));
}

TEST_F(FindingDataTest, AfterARebootTheAgentStartsAContainerWithData) {
  Want({Queue("a")});
  logs_.Start();
  Run();
  Reboot();
  EXPECT_EQ(engine_.Find(kWeb)->status, "exited");
  StartNextAgent(Queue("a"));
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(FindingDataTest, AfterARebootNoContainerStartsOnAnOutdatedCopy) {
  Want({Queue("a")});
  const model::Volume newer{.host = "h2", .owner = Recorded().owner, .generation = 9};
  volumes_.Put(model::VolumeKey("rows"), model::ToJson(newer));
  Reboot();
  StartNextAgent(Queue("a"));
  EXPECT_EQ(engine_.Find(kWeb)->starts, 1);
  EXPECT_EQ(next_states_["a"].message, "the data of rows is on h2");
  EXPECT_TRUE(host_.disk.Dangles("/data/logs/gates/a"));
}

TEST_F(FindingDataTest, TheEngineRestartsACrashedContainerWithDataWithoutTheAgent) {
  Want({Queue("a")});
  engine_.Exit(kWeb, 1);
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(FindingDataTest, AnEngineThatMiscountsMountsLeavesTheStartOnADeviceToTheAgent) {
  containers_->SetEngine({.version = "20.10.24"});
  Want({QueueOnDevice("a")});
  EXPECT_EQ(PolicyOfEngine(), "no");
  engine_.Exit(kWeb, 1);
  SendEvent(kWeb, 1);
  Run(absl::Seconds(5));
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
  Reboot();
  StartNextAgent(QueueOnDevice("a"));
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(FindingDataTest, AnEngineThatMiscountsMountsRestartsAContainerOnAPlainVolume) {
  containers_->SetEngine({.version = "20.10.24"});
  Want({Queue("a")});
  EXPECT_EQ(PolicyOfEngine(), "always");
}

TEST_F(FindingDataTest, AnEngineThatMiscountsMountsStartsNoSidecarOnADevice) {
  containers_->SetEngine({.version = "20.10.24"});
  model::Allocation owner = QueueOnDevice("a");
  owner.slot.service.name = "db";
  Want({owner});
  Want({owner, Web("b", R"({"image":"nginx","restart":"always","volumes_from":["db"]})")});
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
  EXPECT_EQ(PolicyOfEngine(), "no");
}

TEST_F(FindingDataTest, ANewerEngineRestartsAContainerOnADevice) {
  containers_->SetEngine({.version = "26.1.5"});
  Want({QueueOnDevice("a")});
  EXPECT_EQ(PolicyOfEngine(), "always");
}

TEST_F(FindingDataTest, AFullDiskKeepsNoGateClosed) {
  Want({Queue("a")});
  host_.disk.SetFull(true);
  Reboot();
  StartNextAgent(Queue("a"));
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(FindingDataTest, AContainerThatNoLongerNeedsItsGateStartsAfterAReboot) {
  model::Allocation queue = Queue("a");
  Want({queue});
  Reboot();
  queue.volumes["rows"].ephemeral = true;
  StartNextAgent(queue);
  EXPECT_EQ(engine_.Find(kWeb)->status, "running");
}

TEST_F(FindingDataTest, AfterARebootTheMountsOfAStoppedContainerAreUsable) {
  model::Allocation queue = Queue("a");
  Want({queue});
  Reboot();
  queue.stopped = true;
  StartNextAgent(queue);
  EXPECT_FALSE(host_.disk.Dangles("/data/logs/gates/a"));
}

TEST_F(FindingDataTest, AGateIsRemovedWithItsAllocation) {
  Want({Queue("a")});
  files_.Sweep(ById({Queue("a")}));
  EXPECT_TRUE(host_.disk.Exists("/data/logs/gates/a"));
  files_.Sweep({});
  EXPECT_FALSE(host_.disk.Exists("/data/logs/gates/a"));
  EXPECT_FALSE(host_.disk.Exists("/run/secrets/gates/a"));
}

}  // namespace
}  // namespace keelson
