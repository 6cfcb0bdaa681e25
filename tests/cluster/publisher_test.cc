#include "cluster/agent/store/publisher.h"

#include "gtest/gtest.h"
#include "tests/cluster/played_store.h"

namespace keelson {
namespace {

class PublisherTest : public ::testing::Test {
 protected:
  testing::PlayedStore store_;
  agent::Publisher publisher_{store_.client};
};

// One without an answer may still be on its way when the next one is applied.
TEST_F(PublisherTest, WriteThatIsAppliedLateDoesNotUndoTheNextOne) {
  publisher_.Set("k", "first");
  store_.AnswerTxn(true, 7);
  publisher_.Set("k", "second");
  const auto late = store_.AnswerTxn(true, 9);
  ASSERT_EQ(late.compare_size(), 1);
  EXPECT_EQ(late.compare(0).key(), "k");
  EXPECT_EQ(late.compare(0).target(), etcdserverpb::Compare::MOD);
  EXPECT_EQ(late.compare(0).result(), etcdserverpb::Compare::LESS);
  EXPECT_EQ(late.compare(0).mod_revision(), 8) << "whatever was written since then stays";
}

TEST_F(PublisherTest, WriteThatFindsALaterOneIsRepeated) {
  publisher_.Set("k", "value");
  store_.AnswerTxn(false, 12);
  const auto again = store_.AnswerTxn(true, 13);
  EXPECT_EQ(again.compare(0).mod_revision(), 13);
  EXPECT_EQ(again.success(0).request_put().value(), "value");
  EXPECT_EQ(store_.Waiting("/etcdserverpb.KV/Txn"), 0);
}

TEST_F(PublisherTest, ADetailThatTheStoreDeniesStaysInTheValue) {
  publisher_.SetWithDetail("k", "public", {"d", "private", "both"});
  store_.Refuse(absl::PermissionDeniedError("etcdserver: permission denied"));
  EXPECT_EQ(store_.AnswerTxn(true, 7).success(0).request_put().value(), "both");
  EXPECT_EQ(store_.Waiting("/etcdserverpb.KV/Txn"), 0);
}

}  // namespace
}  // namespace keelson
