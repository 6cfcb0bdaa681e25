// A wait sees whole revisions, outlasts short faults, and never ends a healthy slow change.
#include "cluster/control/waits/cluster_watch.h"

#include "client/keelson/internal/core.h"
#include "cluster/control/apps/schedules.h"
#include "cluster/control/hosts/drain.h"
#include "cluster/control/hosts/tunnel.h"
#include "cluster/control/routes/certificates.h"
#include "tests/control/control_fixture.h"

namespace keelson::control {
namespace {

class ClusterWatchTest : public ControlTest {
 protected:
  void Pass(int seconds) {
    cluster_.world().RunUntil(cluster_.world().now() + std::chrono::seconds(seconds), nullptr);
  }
  Future<Done> BeginWaitForHost() {
    Future<Done> wait = watch_.WaitFor([](const model::ClusterView& view) {
      EXPECT_EQ(view.hosts().contains("h9"), view.subnets().contains(99));
      return ReachedIf(view.hosts().contains("h9"));
    });
    Pass(2);
    return wait;
  }
  // The two keys belong to different targets of the watch.
  int64_t StoreHost(const client::Kv& kv) {
    client::Txn txn;
    txn.Then(client::Op::Put(model::SettingsKey("h9"), R"({"labels":{"a":"b"}})"))
        .Then(client::Op::Put(model::SubnetKey(99), "h9"));
    return Value(kv.CommitAsync(txn)).header.revision;
  }

  ClusterWatch watch_{context_, shop_};
};

TEST_F(ClusterWatchTest, AGoalSeesATransactionAsAWhole) {
  Future<Done> wait = BeginWaitForHost();
  EXPECT_FALSE(wait.IsReady());
  StoreHost(client_.kv());
  EXPECT_TRUE(Await(std::move(wait)).ok());
}

TEST_F(ClusterWatchTest, AWaitOutlastsACutAndACompaction) {
  Future<Done> wait = BeginWaitForHost();
  const client::Client other(std::make_shared<client::internal::Core>(
      client::ClientOptions{}, std::vector<std::string>{"m1:1"}, loop_,
      std::make_shared<sim::MemberLink>(cluster_, loop_, std::make_shared<sim::Way>())));
  ++way_->cuts;
  StoreHost(other.kv());
  Value(other.kv().CompactAsync(StoreHost(other.kv())));
  Pass(2);
  --way_->cuts;
  EXPECT_TRUE(Await(std::move(wait)).ok());
}

TEST_F(ClusterWatchTest, AWaitOutlastsALostQuorum) {
  Future<Done> wait = BeginWaitForHost();
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Pause();
  Pass(90);
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Resume();
  Pass(30);
  StoreHost(client_.kv());
  EXPECT_EQ(Await(std::move(wait)).status(), absl::OkStatus());
}

TEST_F(ClusterWatchTest, ARefreshWithoutAQuorumKeepsTheViewAndLaterCatchesUp) {
  EXPECT_TRUE(Value(watch_.Refresh()).linearizable);
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Pause();
  Pass(10);
  EXPECT_FALSE(Value(watch_.Refresh()).linearizable);
  EXPECT_TRUE(watch_.view().hosts().contains("h1"));
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Resume();
  Pass(30);
  Value(watch_.Refresh());  // The client looks for the quorum beside this stale read.
  Pass(5);
  StoreHost(client_.kv());
  EXPECT_TRUE(Value(watch_.Refresh()).linearizable);
  EXPECT_TRUE(watch_.view().hosts().contains("h9"));
}

TEST_F(ClusterWatchTest, ARefreshSeesAChangeThatFollowedALongBacklog) {
  Value(watch_.Refresh());
  client::Txn txn;
  for (int number = 100; number < 200; ++number)
    txn.Then(client::Op::Put(model::SubnetKey(number), "h9"));
  for (int round = 0; round < 12; ++round) Value(client_.kv().CommitAsync(txn));
  StoreHost(client_.kv());
  Value(watch_.Refresh());
  EXPECT_TRUE(watch_.view().hosts().contains("h9"));
}

TEST_F(ClusterWatchTest, WithoutAnyMemberTheOutcomeIsUnknown) {
  Future<Done> wait = BeginWaitForHost();
  ++way_->cuts;
  EXPECT_EQ(client::OutcomeOf(Await(std::move(wait)).status()), client::Outcome::kUnknown);
  --way_->cuts;
}

TEST_F(ClusterWatchTest, AWaitDoesNotBeginWithoutAQuorum) {
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Pause();
  Pass(5);
  const absl::Status error = Await(BeginWaitForHost()).status();
  EXPECT_THAT(error.ToString(), HasSubstr("no quorum"));
  EXPECT_EQ(client::OutcomeOf(error), client::Outcome::kUnknown);
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Resume();
  Pass(30);
}

TEST_F(ClusterWatchTest, ACancelledWaitEnds) {
  Future<Done> wait = BeginWaitForHost();
  wait.Cancel();
  EXPECT_TRUE(absl::IsCancelled(Await(std::move(wait)).status()));
}

TEST_F(ClusterWatchTest, ATimeoutCountsFromTheLastProgress) {
  int64_t progress = 0;
  Future<Done> wait = watch_.WaitFor([&progress](const model::ClusterView&) -> GoalState {
    return UnderWay{.progress = progress, .timeout = absl::Seconds(5)};
  });
  for (; progress < 4; ++progress) Pass(3);
  EXPECT_FALSE(wait.IsReady());
  EXPECT_TRUE(absl::IsDeadlineExceeded(Await(std::move(wait)).status()));
}

TEST_F(ClusterWatchTest, ADrainHasNoTimeoutWhileAReplacementStarts) {
  Up(Web("good:1"));
  const std::string host = HostOf("web");
  Value(DrainHost(context_, host, Force::kNo));
  RunUntil([this] { return rules_.truth().TasksOf(shop_).size() == 2; });
  EXPECT_TRUE(status::Drained(rules_.truth(), host, context_.now()) == GoalState(UnderWay()));
}

TEST_F(ClusterWatchTest, AChangeThatWasNeverSentHasFailedForCertain) {
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Pause();
  Pass(5);
  for (const absl::Status& error : {Await(StartRun(context_, {shop_, "job"})).status(),
                                    Await(RenewCertificate(context_, "shop.test")).status(),
                                    Await(EnableTunnel(context_, {})).status()}) {
    EXPECT_THAT(error.ToString(), HasSubstr("no quorum"));
    EXPECT_EQ(client::OutcomeOf(error), client::Outcome::kFailed);
  }
  for (const size_t member : {1U, 2U}) cluster_.members()[member]->Resume();
  Pass(30);
}

}  // namespace
}  // namespace keelson::control
