#include "server/node/held_messages.h"

#include <gtest/gtest.h>

namespace keelson::server {
namespace {

class HeldMessagesTest : public ::testing::Test {
 protected:
  static constexpr raft::NodeId kFollower{2};

  std::vector<raft::Message> Pass(raft::MessageBody body) {
    now_ = now_ + std::chrono::microseconds(100);
    return held_.Pass({raft::Message{.to = kFollower, .body = std::move(body)}}, now_);
  }

  // Passes the append and the commit notice of one write. Returns how many messages leave.
  size_t Write() {
    const size_t appends = Pass(raft::AppendRequest{.entries = {raft::Entry()}}).size();
    commit_ = commit_.Next();
    return appends + Pass(raft::AppendRequest{.commit = commit_}).size();
  }

  HeldMessages held_;
  Instant now_;
  raft::Index commit_;
};

TEST_F(HeldMessagesTest, WritesThatFollowEachOtherCloselyNeedOnlyTheLastNotice) {
  EXPECT_EQ(Write(), 2u);
  EXPECT_EQ(Write(), 1u);
  EXPECT_EQ(Write(), 1u);
  EXPECT_FALSE(held_.empty());
  const std::vector<raft::Message> rest = held_.TakeAll();
  ASSERT_EQ(rest.size(), 1u);
  EXPECT_EQ(std::get<raft::AppendRequest>(rest[0].body).commit, commit_);
  EXPECT_TRUE(held_.empty());
}

TEST_F(HeldMessagesTest, TheNoticeOfAWriteAfterAPauseLeavesAtOnce) {
  Write();
  Write();
  now_ = now_ + std::chrono::milliseconds(1);
  EXPECT_EQ(Write(), 2u);
  EXPECT_TRUE(held_.empty());
}

TEST_F(HeldMessagesTest, AFollowerGetsEveryNoticeWhileItsClientsWrite) {
  held_.ClientsWaitAt(kFollower, now_);
  EXPECT_EQ(Write() + Write(), 4u);
  now_ = now_ + std::chrono::seconds(2);
  EXPECT_EQ(Write() + Write(), 3u);
}

TEST_F(HeldMessagesTest, TheAnswerToAFollowersReadTakesTheNoticeAlong) {
  Write();
  Write();
  const std::vector<raft::Message> out = Pass(raft::ReadIndexResponse{.index = commit_});
  ASSERT_EQ(out.size(), 2u);
  EXPECT_TRUE(IsCommitNotice(out[0]));
  EXPECT_EQ(Write(), 2u);
}

TEST_F(HeldMessagesTest, ASpareQuestionLeavesOnlyIfItsRoundIsNotConfirmed) {
  EXPECT_EQ(Pass(raft::Heartbeat{}).size(), 1u);
  EXPECT_TRUE(Pass(raft::Heartbeat{.spare = true}).empty());
  held_.RoundConfirmed();
  EXPECT_TRUE(held_.empty());
  EXPECT_TRUE(Pass(raft::Heartbeat{.spare = true}).empty());
  EXPECT_EQ(held_.TakeAll().size(), 1u);
}

}  // namespace
}  // namespace keelson::server
