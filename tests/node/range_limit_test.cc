// A write whose ranges would not fit into memory is refused before it is proposed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

class RangeLimitTest : public ::testing::Test {
 protected:
  // Returns the leader.
  size_t StartEmpty(size_t members, int64_t limit_above_bytes = 0) {
    server::NodeOptions options = NodeCluster::SmallOptions();
    options.max_delete_bytes = 300'000;
    options.limit_deletes_above_bytes = limit_above_bytes;
    cluster_ = std::make_unique<NodeCluster>(members, options);
    return cluster_->WaitForLeader();
  }
  // The keys k10 to k49 hold 400 kB, which is more than the loop reads itself.
  void Fill(size_t leader) {
    for (int i = 10; i < 50; ++i)
      ASSERT_TRUE(cluster_->Put(leader, absl::StrCat("k", i), std::string(10'000, 'v')).ok());
  }
  void Start(int64_t limit_above_bytes = 0) { Fill(StartEmpty(1, limit_above_bytes)); }
  template <typename Request>
  static Request& Cover(Request* request, const char* begin = "k", const char* end = "l") {
    request->set_key(begin);
    request->set_range_end(end);
    return *request;
  }
  absl::Status Delete(size_t member = 0) {
    return cluster_->Call(member, "/etcdserverpb.KV/DeleteRange", delete_).status;
  }
  absl::Status Commit() { return cluster_->Call(0, "/etcdserverpb.KV/Txn", txn_).status; }
  int64_t Keys() { return cluster_->node(0).store().key_count(); }
  void ExpectRefusal(const absl::Status& status) {
    EXPECT_THAT(status.ToString(), ::testing::HasSubstr("--max-delete-bytes"));
    EXPECT_EQ(Keys(), 40);
  }

  std::unique_ptr<NodeCluster> cluster_;
  etcdserverpb::DeleteRangeRequest delete_;
  etcdserverpb::TxnRequest txn_;
};

TEST_F(RangeLimitTest, ALargeDeleteIsRefusedAndItsHalfSucceeds) {
  Start();
  Cover(&delete_);
  ExpectRefusal(Delete());
  Cover(&delete_, "k", "k30");
  EXPECT_EQ(Delete(), absl::OkStatus());
  EXPECT_EQ(Keys(), 20);
}

TEST_F(RangeLimitTest, AFollowerCountsTheKeysThatItHasNotYetReceived) {
  const size_t leader = StartEmpty(3);
  const size_t follower = (leader + 1) % 3;
  ASSERT_TRUE(cluster_->Put(follower, "k10", "v").ok());
  cluster_->network().Cut(cluster_->member(leader).id(), cluster_->member(follower).id());
  Fill(leader);
  cluster_->network().Heal();
  Cover(&delete_);
  ExpectRefusal(Delete(follower));
}

TEST_F(RangeLimitTest, ASmallStoreHasNoLimit) {
  Start(/*limit_above_bytes=*/1'000'000);
  Cover(&delete_);
  EXPECT_EQ(Delete(), absl::OkStatus());
  EXPECT_EQ(Keys(), 0);
}

TEST_F(RangeLimitTest, OnlyTheMatchesOfAPatternCount) {
  Start();
  delete_.set_keelson_glob("k*");
  ExpectRefusal(Delete());
  delete_.set_keelson_glob("k?0");
  EXPECT_EQ(Delete(), absl::OkStatus());
  EXPECT_EQ(Keys(), 36);
}

TEST_F(RangeLimitTest, TheComparesAndNestedDeletesOfATransactionAddUp) {
  Start();
  Cover(txn_.add_compare(), "k", "k30");
  Cover(txn_.add_failure()->mutable_request_txn()->add_success()->mutable_request_delete_range(),
        "k30", "l");
  ExpectRefusal(Commit());
}

TEST_F(RangeLimitTest, AReadInAWriteCountsUpToItsLimit) {
  Start();
  txn_.add_success()->mutable_request_put()->set_key("a");
  auto& read = Cover(txn_.add_success()->mutable_request_range());
  ExpectRefusal(Commit());
  read.set_limit(20);
  EXPECT_EQ(Commit(), absl::OkStatus());
}

}  // namespace
}  // namespace keelson::testing
