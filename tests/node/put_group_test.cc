// The puts of one turn share an entry, and each remains a request of its own.
#include <gtest/gtest.h>

#include <memory>

#include "absl/strings/str_cat.h"
#include "proto/keelson/upgrade.pb.h"
#include "server/apply/errors.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

class PutGroupTest : public ::testing::Test {
 protected:
  void Start(uint32_t version = server::kEntryVersion) {
    server::NodeOptions options = NodeCluster::SmallOptions();
    options.entry_version = version;
    options.append_window_bytes = 8 << 20;
    cluster_ = std::make_unique<NodeCluster>(3, options);
    ASSERT_TRUE(cluster_->RunUntil([&] { return node().facts().version() == version; }));
    ASSERT_TRUE(cluster_->WaitForRest());
  }
  server::Node& node() { return cluster_->node(member_); }

  // Notes the revision of the response, or the error.
  void Put(const std::string& key, int64_t lease = 0, bool wants_previous = false) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(absl::StrCat(sent_++));
    request.set_lease(lease);
    request.set_prev_kv(wants_previous);
    node().WriteFor(caller_, nullptr, server::WriteKind::kPut, request.SerializeAsString(),
                    [this](const server::ApplyResult& result) {
                      const auto* put =
                          static_cast<etcdserverpb::PutResponse*>(result.response.get());
                      results_.push_back(result.status.ok() ? absl::StrCat(put->header().revision())
                                                            : std::string(result.status.message()));
                    });
  }

  // Returns the number of entries that the puts of `send` have taken.
  uint64_t InOneTurn(const std::function<void()>& send) {
    const raft::Index before = node().status().applied;
    cluster_->member(member_).Receive(send);
    const size_t earlier = sent_;
    EXPECT_TRUE(cluster_->RunUntil([&] { return sent_ > earlier && results_.size() == sent_; }));
    return node().status().applied - before;
  }
  uint64_t PutInOneTurn(int count) {
    return InOneTurn([&] {
      for (int i = 0; i < count; ++i) Put("k");
    });
  }

  std::unique_ptr<NodeCluster> cluster_;
  size_t member_ = 0;
  server::Caller caller_;
  size_t sent_ = 0;
  std::vector<std::string> results_;
};

TEST_F(PutGroupTest, EachPutHasItsOwnRevisionAtTheLeaderAndAtFollowers) {
  Start();
  for (member_ = 0; member_ < 3; ++member_) {
    EXPECT_EQ(PutInOneTurn(40), 2);
    ASSERT_TRUE(cluster_->WaitForRest());
  }
  for (size_t i = 0; i < results_.size(); ++i) EXPECT_EQ(results_[i], absl::StrCat(i + 2));
  EXPECT_EQ(cluster_->Get(0, "k"), "119");
}

TEST_F(PutGroupTest, APutThatIsRefusedLeavesTheOthersAlone) {
  Start();
  EXPECT_EQ(InOneTurn([&] {
              Put("a");
              Put("b", /*lease=*/7);
              Put("c");
            }),
            1);
  const std::string refusal(server::errors::LeaseNotFound().message());
  EXPECT_EQ(results_, (std::vector<std::string>{"2", refusal, "3"}));
}

TEST_F(PutGroupTest, AnotherKindOfWriteKeepsItsPlaceInTheOrder) {
  Start();
  EXPECT_EQ(InOneTurn([&] {
              Put("k");
              Put("k", 0, /*wants_previous=*/true);
              Put("k");
            }),
            3);
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(node().View()->Get("k", i + 2).value()->value, absl::StrCat(i));
}

TEST_F(PutGroupTest, EachPutKeepsItsAuthor) {
  Start();
  EXPECT_EQ(InOneTurn([&] {
              for (const char* name : {"ann", "ann", "bob"}) {
                caller_.certificate = name;
                Put("k");
              }
            }),
            2);
  EXPECT_TRUE(node().View()->StampOf(3)->author.ends_with("ann"));
  EXPECT_TRUE(node().View()->StampOf(4)->author.ends_with("bob"));
}

TEST_F(PutGroupTest, AStopEndsThePutsThatHaveGathered) {
  Start();
  InOneTurn([&] {
    Put("a");
    Put("b");
    node().Stop(server::errors::Stopped());
  });
  EXPECT_EQ(results_, std::vector(2, std::string(server::errors::Stopped().message())));
}

TEST_F(PutGroupTest, AnUpgradedClusterSharesEntriesOnlyAfterTheFinalize) {
  Start(server::kLastAutomaticVersion);
  for (size_t i = 0; i < 3; ++i) {
    cluster_->member(i).Crash();
    cluster_->member(i).SetEntryVersion(server::kEntryVersion);
    ASSERT_EQ(cluster_->member(i).Start(), absl::OkStatus());
  }
  cluster_->RunFor(std::chrono::seconds(10));
  EXPECT_EQ(PutInOneTurn(5), 5);
  ASSERT_EQ(cluster_->Call(0, "/keelson.v1.Upgrade/Finalize", v1::FinalizeUpgradeRequest()).status,
            absl::OkStatus());
  ASSERT_TRUE(cluster_->WaitForRest());
  EXPECT_EQ(PutInOneTurn(5), 1);
}

}  // namespace
}  // namespace keelson::testing
