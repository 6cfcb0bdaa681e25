// Containers with `network_mode: service:NAME`.
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class SharedNetworkTest : public testing::ContainersFixture {
 protected:
  static constexpr char kSidecar[] = "shop-side-1";

  static model::Allocation Sidecar(const std::string& name, const std::string& owner) {
    model::Allocation allocation =
        Web(name, R"({"image":"nginx","network_mode":"service:)" + owner + "\"}");
    allocation.slot.service.name = name;
    return allocation;
  }
  void Settle() { Run(absl::Seconds(30)); }
  void StartBoth() {
    Want({owner_});
    Want({owner_, side_});
    Settle();
  }
  void CrashOwner() {
    engine_.Exit(kWeb, 1);
    SendEvent(kWeb);
    Settle();
  }
  void RunNextAgent() {
    next_ = StartAgent(next_states_);
    next_->SetDesired(ById({owner_, side_}), Source::kStore);
    next_->Resync();
    Settle();
  }

  model::Allocation owner_ = Web("a", R"({"image":"nginx","restart":"always"})");
  model::Allocation side_ = Sidecar("side", "web");
  std::map<std::string, model::TaskStatus> next_states_;
  std::unique_ptr<agent::Containers> next_;
};

TEST_F(SharedNetworkTest, TheSameContainerRestartsAfterItsOwner) {
  StartBoth();
  CrashOwner();
  EXPECT_TRUE(engine_.HasNetwork(kSidecar));
  EXPECT_EQ(engine_.Find(kSidecar)->starts, 2);
  EXPECT_TRUE(states_.at("side").ready());
  EXPECT_FALSE(phases_.contains(model::Phase::kFailed));
}

TEST_F(SharedNetworkTest, ASidecarIsNotReadyWhileItsOwnerIsStopped) {
  StartBoth();
  owner_.stopped = true;
  Want({owner_, side_});
  Settle();
  EXPECT_FALSE(states_.at("side").ready());
  EXPECT_EQ(engine_.Find(kSidecar)->starts, 1);
}

TEST_F(SharedNetworkTest, AChainRestartsInOrder) {
  StartBoth();
  Want({owner_, side_, Sidecar("last", "side")});
  CrashOwner();
  EXPECT_TRUE(engine_.HasNetwork("shop-last-1"));
  EXPECT_EQ(engine_.Find("shop-last-1")->starts, 2);
}

TEST_F(SharedNetworkTest, AJobIsNotRestarted) {
  side_.document_hash = model::kJobHash;
  StartBoth();
  CrashOwner();
  EXPECT_TRUE(engine_.happened().empty());
  EXPECT_FALSE(states_.at("side").ready());
}

TEST_F(SharedNetworkTest, AStoppedSidecarStaysStopped) {
  StartBoth();
  side_.stopped = true;
  Want({owner_, side_});
  Settle();
  CrashOwner();
  EXPECT_EQ(engine_.Find(kSidecar)->starts, 1);
}

TEST_F(SharedNetworkTest, ACompletedSidecarDoesNotRunAgain) {
  StartBoth();
  engine_.Exit(kSidecar, 0);
  CrashOwner();
  EXPECT_EQ(states_.at("side").phase, model::Phase::kComplete);
}

TEST_F(SharedNetworkTest, AnOwnerInTheHostsNetworkRestartsAlone) {
  owner_ = Web("a", R"({"image":"nginx","restart":"always","network_mode":"host"})");
  StartBoth();
  CrashOwner();
  EXPECT_EQ(engine_.Find(kSidecar)->starts, 1);
}

TEST_F(SharedNetworkTest, ASidecarFollowsAReplacedOwner) {
  StartBoth();
  Want({side_});
  Settle();
  owner_.id = Id("b");
  Want({owner_, side_});
  Settle();
  EXPECT_TRUE(engine_.HasNetwork(kSidecar));
  EXPECT_TRUE(states_.at("side").ready());
}

TEST_F(SharedNetworkTest, ASidecarDoesNotCountAsStartedWhileItIsRemoved) {
  StartBoth();
  agent::Observed observed{.container = containers_->Find(side_.id),
                           .interrupted = true,
                           .shared_network = agent::SharedNetwork::kOwnerReplaced};
  observed.container.value().run = engine::Container::Run::kExited;
  ASSERT_EQ(agent::Decide(side_, observed), agent::Action::kRemove);
  EXPECT_EQ(agent::StatusOf(side_, observed).phase, model::Phase::kPreparing);
}

TEST_F(SharedNetworkTest, ASidecarThatExitsAfterTheReplacementOfItsOwnerRunsAgain) {
  StartBoth();
  Want({side_});
  Settle();
  owner_.id = Id("b");
  Want({owner_, side_});
  Run(absl::Seconds(3));
  engine_.Exit(kSidecar, 143);
  SendEvent(kSidecar);
  Settle();
  EXPECT_TRUE(engine_.HasNetwork(kSidecar));
}

TEST_F(SharedNetworkTest, AClockThatWasSetBackCausesNoRestartLoop) {
  StartBoth();
  engine_.Exit(kWeb, 1);
  engine_.SetClockBack();
  SendEvent(kWeb);
  Settle();
  EXPECT_EQ(engine_.Find(kSidecar)->starts, 2);
}

TEST_F(SharedNetworkTest, ANewAgentLeavesAWorkingSidecarAlone) {
  StartBoth();
  RunNextAgent();
  EXPECT_EQ(engine_.Find(kSidecar)->starts, 1);
}

TEST_F(SharedNetworkTest, ANewAgentFindsARestartThatNoAgentSaw) {
  StartBoth();
  engine_.Exit(kWeb, 1);
  RunNextAgent();
  EXPECT_TRUE(engine_.HasNetwork(kSidecar));
}

TEST_F(SharedNetworkTest, ANewAgentCompletesAnInterruptedRepair) {
  StartBoth();
  engine_.Exit(kWeb, 1);
  engine_.Exit(kSidecar, 143);
  RunNextAgent();
  EXPECT_TRUE(engine_.HasNetwork(kSidecar));
}

}  // namespace
}  // namespace keelson
