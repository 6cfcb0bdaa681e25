// Which changes of a service replace its containers.
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"

namespace keelson {
namespace {

class SpecChangeTest : public ::testing::Test {
 protected:
  SpecChangeTest() {
    cluster_.Host("h1");
    Deploy(R"("tty":false)");
    first_ = cluster_.IdsOf("web");
  }

  void Deploy(const std::string& members) {
    cluster_.Up("shop", R"({"web":{"image":"a",)" + members + "}}");
    cluster_.Settle();
    EXPECT_EQ(cluster_.StatusOf("shop").step, model::RolloutStatus::Step::kReady);
  }
  const model::Allocation& allocation() const {
    return *cluster_.view().tasks().begin()->second.allocation;
  }
  // Stores the allocation as release 8a4b631 does.
  void DropContainerHash() {
    model::Allocation released = allocation();
    released.container_hash.reset();
    cluster_.Put(model::AllocationKey(released.task()), model::ToJson(released));
  }

  static constexpr char kRestartPolicy[] = R"("tty":false,"deploy":{"restart_policy":{}})";
  keelson::testing::ClusterMaker cluster_;
  std::vector<std::string> first_;
};

TEST_F(SpecChangeTest, AKeyThatDoesNotMakeTheContainerReachesTheAllocationWithoutAReplacement) {
  Deploy(R"("x-proxy-protocol":true)");
  EXPECT_EQ(cluster_.IdsOf("web"), first_);
  EXPECT_TRUE(allocation().spec->proxy_protocol);
}

TEST_F(SpecChangeTest, AnUpdatedAllocationKeepsItsTemplatesExpanded) {
  const std::string stack = R"("swarm":true,"hostname":"node-{{.Task.Slot}}")";
  Deploy(stack);
  Deploy(stack + R"(,"x-proxy-protocol":true)");
  EXPECT_TRUE(allocation().spec->proxy_protocol);
  EXPECT_EQ(allocation().spec->hostname, "node-1");
}

TEST_F(SpecChangeTest, AnOlderSchedulerAlsoKeepsAContainerWhoseAllocationWasUpdated) {
  Deploy(R"("x-note":"hello")");
  DropContainerHash();
  cluster_.Settle();
  EXPECT_EQ(cluster_.IdsOf("web"), first_);
}

TEST_F(SpecChangeTest, ANewRestartPolicyReplacesTheContainer) {
  Deploy(kRestartPolicy);
  EXPECT_NE(cluster_.IdsOf("web"), first_);
}

TEST_F(SpecChangeTest, AContainerWithOnlyTheReleasedHashIsComparedInTheReleasedWay) {
  DropContainerHash();
  Deploy(kRestartPolicy);
  EXPECT_EQ(cluster_.IdsOf("web"), first_);
  Deploy(R"("tty":false,"x-note":"hello")");
  EXPECT_NE(cluster_.IdsOf("web"), first_);
}

TEST_F(SpecChangeTest, AServiceInTheNamespaceOfAnotherIsReplacedWithIt) {
  const std::string sidecar = R"(},"side":{"image":"b","network_mode":"service:web")";
  Deploy(R"("tty":false)" + sidecar);
  const std::vector<std::string> side = cluster_.IdsOf("side");
  EXPECT_EQ(cluster_.IdsOf("web"), first_);
  Deploy(R"("tty":true)" + sidecar);
  EXPECT_NE(cluster_.IdsOf("web"), first_);
  EXPECT_NE(cluster_.IdsOf("side"), side);
}

}  // namespace
}  // namespace keelson
