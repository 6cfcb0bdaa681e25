// A mirror brings an outdated copy to the host on which the volume is to start empty.
#include "cluster/control/hosts/hosts.h"
#include "cluster/control/volumes/mirrors.h"
#include "cluster/model/inventory.h"
#include "tests/trash/trash_fixture.h"

namespace keelson::sim {
namespace {

class OutdatedCopyTest : public TrashTest {
 protected:
  // A restore leaves the former data in the mirror, and a user removes the restored volume.
  void SetUp() override {
    Do(sim_.Up(2));
    Do(sim_.BackUp());
    SimHost& former = Holder();
    mirror_ = *control::MirrorNamedBy(sim_.rules.truth(), kRows);
    for (const auto& host : sim_.hosts) {
      if (!Mirror().hosts().contains(host->name())) last_host_ = host->name();
    }
    outdated_ = Newest();
    CutPowerAt(former, "/keelson-trash/shop_rows");
    agent::Detach(sim_.Restore(last_host_));
    for (int second = 0; second < 60 && former.has_power(); ++second) Pass(1);
    ASSERT_FALSE(former.has_power());
    former.Boot();
    Pass(30);
    Do(sim_.Down({}));
    Do(sim_.admin().trash->Remove({.name = last_host_}, kRows, control::Disposal::kTrash));
  }

  const model::Mirror& Mirror() { return *FindMirror(sim_.rules.truth(), mirror_); }
  // Returns as soon as the host has mounted the image, and has changed nothing in it.
  void MoveMirrorTo(const std::string& host) {
    ASSERT_EQ(Try(control::MoveMirror(sim_.context, mirror_, host)), "OK");
    const auto has_arrived = [&] { return sim_.Host(host).find_mounted(mirror_) != nullptr; };
    sim_.cluster.world().RunUntil(sim_.cluster.world().now() + std::chrono::seconds(90),
                                  has_arrived);
    ASSERT_TRUE(has_arrived());
  }
  void ExpectEmptyStartOn(const std::string& host) {
    const int64_t before = Newest();
    Pass(30);
    EXPECT_EQ(Holder().name(), host);
    EXPECT_GT(Newest(), before);
    EXPECT_FALSE(sim_.data().Contains(kRows, outdated_));
    EXPECT_THAT(VolumesIn(sim_.rules.truth()),
                ::testing::Contains(::testing::Field(&model::VolumeCopy::name,
                                                     ::testing::HasSubstr("shop_rows-former-"))));
  }

  std::string mirror_;
  std::string last_host_;  // of the valid copy
  int64_t outdated_ = 0;
};

TEST_F(OutdatedCopyTest, ItDoesNotPassForDataThatAUserHasBroughtBack) {
  MoveMirrorTo(last_host_);
  Pass(10);
  agent::Detach(sim_.Up(2));
  ExpectEmptyStartOn(last_host_);
}

TEST_F(OutdatedCopyTest, ItIsListedAsOutdatedAlthoughTheAgentHasCrashedBeforeItMarkedIt) {
  SimHost& target = sim_.Host(*Mirror().copy);
  MoveMirrorTo(target.name());
  target.before_change.emplace_back([&target, armed = true](const std::string& path) mutable {
    if (path.ends_with("volumes.json") && std::exchange(armed, false)) target.KillAgent();
  });
  Pass(2);
  ASSERT_FALSE(target.has_agent());
  target.StartAgent();
  Pass(30);
  std::vector<model::VolumeCopy> copies = VolumesIn(sim_.rules.truth());
  std::erase_if(copies, [](const model::VolumeCopy& copy) { return copy.name != kRows; });
  ASSERT_EQ(copies.size(), 1u);
  EXPECT_EQ(copies[0].state, model::VolumeCopy::State::kOutdated);
}

TEST_F(OutdatedCopyTest, AContainerThatIsBeingCreatedDoesNotGetIt) {
  MoveMirrorTo(last_host_);
  agent::Detach(sim_.Up(2));
  ExpectEmptyStartOn(last_host_);
}

TEST_F(OutdatedCopyTest, AContainerDoesNotGetItIfTheSchedulerHasNotHeardOfIt) {
  SimHost& target = sim_.Host(*Mirror().copy);
  for (const auto& host : sim_.hosts) {
    if (host.get() != &target) Do(control::CordonHost(sim_.context, host->name()));
  }
  MoveMirrorTo(target.name());
  target.Cut();
  Pass(2);
  ASSERT_TRUE(target.engine().volumes().contains(kRows));
  agent::Detach(sim_.Up(2));
  Pass(1);
  target.Restore();
  ExpectEmptyStartOn(target.name());
}

}  // namespace
}  // namespace keelson::sim
