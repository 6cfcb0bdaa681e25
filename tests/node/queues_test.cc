// The writes and reads that clients wait for: who is answered when, and what is sent again.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "absl/strings/str_cat.h"
#include "server/apply/errors.h"
#include "server/node/node_options.h"
#include "server/node/proposals.h"
#include "server/node/reads.h"
#include "server/node/write_limits.h"

namespace keelson::server {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

Instant At(int64_t ms) { return {ms * 1'000'000}; }
raft::EntryId Id(uint64_t term, uint64_t index) { return {raft::Term(term), raft::Index(index)}; }

template <typename Send>
void SendWaiting(Proposals& proposals, Send send, Instant now) {
  Proposals::Round round(&proposals, now);
  while (round.Next()) round.Tell(send(round.sequence(), round.payload()));
}

class ProposalsTest : public ::testing::Test {
 protected:
  uint64_t Add() {
    const uint64_t sequence = proposals_.NextSequence();
    proposals_.Add(
        sequence, std::make_shared<const std::string>("x"),
        [this, sequence](ApplyResult result) {
          answers_.push_back(absl::StrCat(sequence, ":", result.status.ok() ? "ok" : "failed"));
        },
        At(0));
    return sequence;
  }
  // Appends all that waits, as a leader of `term` at the indexes from `index` on.
  void Append(uint64_t term, uint64_t index) {
    SendWaiting(
        proposals_,
        [&](uint64_t sequence, const Proposals::Payload&) {
          sent_.push_back(sequence);
          Proposals::Attempt attempt;
          attempt.sent = Proposals::Sent::kAppended;
          attempt.id = Id(term, index++);
          return attempt;
        },
        At(1));
  }
  void Forward(raft::NodeId leader, uint64_t term = 0) {
    SendWaiting(
        proposals_,
        [&](uint64_t sequence, const Proposals::Payload&) {
          sent_.push_back(sequence);
          Proposals::Attempt attempt;
          attempt.sent = Proposals::Sent::kForwarded;
          attempt.leader = leader;
          attempt.term = raft::Term(term);
          return attempt;
        },
        At(1));
  }
  void Applied(uint64_t sequence) { proposals_.Applied(sequence, ApplyResult(), {{}, {}, At(2)}); }

  Proposals proposals_{Proposals::Limits()};
  std::vector<uint64_t> sent_;
  std::vector<std::string> answers_;
};

TEST_F(ProposalsTest, AreSentOnceInTheirOrderAndAnsweredOnce) {
  Add();
  Add();
  Add();
  Append(1, 10);
  EXPECT_THAT(sent_, ElementsAre(1u, 2u, 3u));
  Append(1, 20);
  EXPECT_EQ(sent_.size(), 3u) << "nothing waits";
  Applied(1);
  Applied(1);
  Applied(2);
  EXPECT_THAT(answers_, ElementsAre("1:ok", "2:ok"));
  EXPECT_EQ(proposals_.size(), 1u);
  EXPECT_EQ(proposals_.failed_total(), 0u);
}

TEST_F(ProposalsTest, WhoIsNotTakenNowKeepsItsPlace) {
  Add();
  Add();
  SendWaiting(
      proposals_, [](uint64_t, const Proposals::Payload&) { return Proposals::Attempt(); }, At(1));
  EXPECT_TRUE(proposals_.has_waiting());
  Append(1, 10);
  EXPECT_THAT(sent_, ElementsAre(1u, 2u));
}

TEST_F(ProposalsTest, AnIndexTakenByAnotherTermMeansThatItIsSentAgain) {
  Add();
  Add();
  Append(1, 10);
  proposals_.IndexTaken(Id(2, 10));
  EXPECT_TRUE(proposals_.has_waiting());
  proposals_.IndexTaken(Id(1, 11));
  Applied(2);
  Append(3, 12);
  EXPECT_THAT(sent_, ElementsAre(1u, 2u, 1u));
  EXPECT_THAT(answers_, ElementsAre("2:ok"));
}

TEST_F(ProposalsTest, ARefusalToTheProcessBeforeIsNotTakenForOnesOwn) {
  Add();
  Forward(raft::NodeId(2), 5);
  const uint64_t of_the_process_before = sent_.back();
  proposals_ = Proposals(Proposals::Limits(), {}, /*boot_id=*/1'000'000);
  Add();
  Forward(raft::NodeId(2), 5);
  proposals_.Refused(of_the_process_before, raft::Term(5), errors::TooManyRequests());
  EXPECT_THAT(answers_, IsEmpty());
  EXPECT_FALSE(proposals_.has_waiting());
  proposals_.Refused(sent_.back(), raft::Term(5), errors::TooManyRequests());
  EXPECT_EQ(answers_.size(), 1u);
}

TEST_F(ProposalsTest, OnlyARefusalSendsAForwardedOneAgain) {
  Add();
  Forward(raft::NodeId(2));
  proposals_.ConnectionLost(raft::NodeId(2));
  EXPECT_FALSE(proposals_.has_waiting()) << "it may have arrived";
  proposals_.Refused(1, raft::Term(), absl::OkStatus());
  EXPECT_TRUE(proposals_.has_waiting());
  proposals_.Refused(1, raft::Term(), errors::TooManyRequests());
  EXPECT_THAT(answers_, IsEmpty()) << "a refusal of what waits is an old one";
  Forward(raft::NodeId(3));
  proposals_.Refused(1, raft::Term(), errors::TooManyRequests());
  EXPECT_THAT(answers_, ElementsAre("1:failed"));
  EXPECT_EQ(proposals_.failed_total(), 1u);
}

// Terms rise along the log: what is of an earlier one and not applied yet is not in it.
TEST_F(ProposalsTest, AnAppliedEntryOfALaterTermSendsWhatIsNotInTheLogAgain) {
  Add();
  Add();
  Forward(raft::NodeId(2), 5);
  EXPECT_FALSE(proposals_.TermApplied(raft::Term(5)));
  Applied(1);
  EXPECT_TRUE(proposals_.TermApplied(raft::Term(6)));
  Forward(raft::NodeId(3), 6);
  EXPECT_THAT(sent_, ElementsAre(1u, 2u, 2u));
  proposals_.Refused(2, raft::Term(5), absl::OkStatus());
  EXPECT_FALSE(proposals_.has_waiting()) << "a refusal of what was sent before";
  EXPECT_FALSE(proposals_.TermApplied(raft::Term(6)));
  Applied(2);
  EXPECT_THAT(answers_, ElementsAre("1:ok", "2:ok"));
}

TEST_F(ProposalsTest, WhatALaterLeaderCutFromTheLogIsSentAgainAtItsFirstEntry) {
  Add();
  Append(5, 100);
  EXPECT_TRUE(proposals_.TermApplied(raft::Term(6))) << "index 100 may not be taken for long";
  Append(7, 90);
  EXPECT_THAT(sent_, ElementsAre(1u, 1u));
  proposals_.IndexTaken(Id(7, 100));
  EXPECT_FALSE(proposals_.has_waiting());
}

TEST_F(ProposalsTest, WhereNobodyLooksAtTheTermNothingIsSentAgain) {
  Add();
  Forward(raft::NodeId(2));
  EXPECT_FALSE(proposals_.TermApplied(raft::Term(6)));
  EXPECT_FALSE(proposals_.has_waiting());
}

TEST_F(ProposalsTest, WhatASnapshotMayHoldIsNotSentAgain) {
  Add();
  Forward(raft::NodeId(2), 5);
  proposals_.LogSkipped();
  EXPECT_FALSE(proposals_.TermApplied(raft::Term(7)));
  Add();
  Forward(raft::NodeId(3), 7);
  EXPECT_TRUE(proposals_.TermApplied(raft::Term(8))) << "what was sent since";
  Forward(raft::NodeId(3), 8);
  EXPECT_THAT(sent_, ElementsAre(1u, 2u, 2u));
}

TEST_F(ProposalsTest, AnOwnEntryThatASnapshotMayHoldEndsAtOnce) {
  absl::Status outcome;
  proposals_.Add(
      proposals_.NextSequence(), std::make_shared<const std::string>("x"),
      [&](const ApplyResult& result) { outcome = result.status; }, At(0), /*urgent=*/true);
  Forward(raft::NodeId(2), 5);
  proposals_.LogSkipped();
  EXPECT_TRUE(absl::IsUnavailable(outcome)) << outcome;
}

// The log takes nothing above `limit_` bytes for now.
class HeldBackTest : public ProposalsTest {
 protected:
  HeldBackTest() { proposals_ = Proposals({.large = 10}); }
  uint64_t AddOf(size_t bytes) {
    const uint64_t sequence = proposals_.NextSequence();
    proposals_.Add(
        sequence, std::make_shared<const std::string>(bytes, 'x'),
        [this, sequence](const ApplyResult& result) {
          answers_.push_back(absl::StrCat(sequence, ":", std::string(result.status.message())));
        },
        At(0));
    return sequence;
  }
  void Send() {
    SendWaiting(
        proposals_,
        [&](uint64_t sequence, const Proposals::Payload& payload) {
          ++asked_;
          Proposals::Attempt attempt;
          attempt.sent = Proposals::Sent::kHeldBack;
          if (payload->size() > limit_) return attempt;
          sent_.push_back(sequence);
          attempt.sent = Proposals::Sent::kAppended;
          attempt.id = Id(1, sequence);
          return attempt;
        },
        At(1));
  }
  size_t limit_ = 10;
  int asked_ = 0;
};

TEST_F(HeldBackTest, SmallWritesPassLargeOnesWhichKeepTheirOrder) {
  for (const size_t bytes : {100, 5, 50, 5}) AddOf(bytes);
  limit_ = 50;
  Send();
  EXPECT_THAT(sent_, ElementsAre(2u, 4u)) << "the third one fits, but comes after the first";
  EXPECT_EQ(asked_, 3);
  AddOf(5);
  Send();
  EXPECT_EQ(asked_, 3 + 2) << "of those held back only the first is asked about";
  limit_ = 100;
  Send();
  EXPECT_THAT(sent_, ElementsAre(2u, 4u, 5u, 1u, 3u));
  EXPECT_FALSE(proposals_.has_waiting());
}

TEST_F(HeldBackTest, WhatIsSentAndNotAnsweredIsCounted) {
  for (const size_t bytes : {100, 5, 7}) AddOf(bytes);
  Send();
  EXPECT_EQ(proposals_.bytes(), 112u);
  EXPECT_EQ(proposals_.sent().all, 12u);
  EXPECT_EQ(proposals_.sent().large, 0u);
  limit_ = 100;
  Send();
  EXPECT_EQ(proposals_.sent().all, 112u);
  EXPECT_EQ(proposals_.sent().large, 100u);
  // Another leader's entry took the place of the second one, which waits again.
  proposals_.IndexTaken(Id(2, 2));
  EXPECT_EQ(proposals_.sent().all, 107u);
  for (const uint64_t sequence : {1, 2, 3}) Applied(sequence);
  EXPECT_EQ(proposals_.sent().all, 0u);
  EXPECT_EQ(proposals_.sent().large, 0u);
  EXPECT_EQ(proposals_.bytes(), 0u);
}

TEST_F(HeldBackTest, OneThatIsHeldBackTooLongSurelyDidNotHappen) {
  AddOf(100);
  Send();
  proposals_.Expire(At(6900), /*leaderless_since=*/{INT64_MAX});
  EXPECT_THAT(answers_, IsEmpty()) << "there is a leader";
  proposals_.Expire(At(7100), {INT64_MAX});
  EXPECT_THAT(answers_, ElementsAre("1:etcdserver: too many requests"));
  EXPECT_FALSE(proposals_.has_waiting());
  AddOf(100);
  Send();
  proposals_.Expire(At(3100), At(0));
  EXPECT_THAT(answers_, ElementsAre("1:etcdserver: too many requests", "2:etcdserver: no leader"));
}

TEST(WriteLimitsTest, LargeWritesWaitFirstThenAll) {
  const WriteLimits limits;
  const size_t large = limits.large + 1;
  EXPECT_TRUE(limits.MaySend(large, {}));
  EXPECT_TRUE(limits.MaySend(large, {.all = limits.large_sent}))
      << "many small writes hold no large one up";
  EXPECT_FALSE(limits.MaySend(large, {.all = limits.large_sent, .large = limits.large_sent}));
  EXPECT_TRUE(limits.MaySend(limits.large, {.large = limits.large_sent}));
  EXPECT_FALSE(limits.MaySend(1, {.all = limits.all_sent}));
}

TEST(WriteLimitsTest, TheDefaultsAreThoseOfTheNodesOptions) {
  const NodeOptions options;
  const WriteLimits fitted =
      WriteLimits::For(options.append_window_bytes, options.flush_after_bytes);
  const WriteLimits limits;
  EXPECT_EQ(limits.large, fitted.large);
  EXPECT_EQ(limits.large_sent, fitted.large_sent);
  EXPECT_EQ(limits.all_sent, fitted.all_sent);
  EXPECT_EQ(limits.large_unflushed, fitted.large_unflushed);
  EXPECT_EQ(limits.all_unflushed, fitted.all_unflushed);
  EXPECT_EQ(limits.waiting, fitted.waiting);
}

TEST_F(ProposalsTest, AnAnswerThatAddsAnotherOneIsHarmless) {
  const uint64_t first = proposals_.NextSequence();
  proposals_.Add(
      first, std::make_shared<const std::string>("x"), [this](const ApplyResult&) { Add(); },
      At(0));
  Append(1, 10);
  Applied(first);
  EXPECT_TRUE(proposals_.has_waiting());
}

class ReadsTest : public ::testing::Test {
 protected:
  void Add(const std::string& name, int64_t ms = 0) {
    reads_.Add(
        [this, name](const absl::Status& status) {
          answers_.push_back(absl::StrCat(name, status.ok() ? "" : "!"));
        },
        At(ms));
  }
  void Ask() {
    reads_.Ask([this](uint64_t context) { asked_.push_back(context); });
  }

  Reads reads_{Reads::Limits()};
  std::vector<uint64_t> asked_;
  std::vector<std::string> answers_;
};

TEST_F(ReadsTest, AllOfATurnAskOnceAndWaitForTheIndex) {
  Add("a");
  Add("b");
  Ask();
  Ask();
  EXPECT_THAT(asked_, ElementsAre(1u));
  Add("c");
  Ask();
  reads_.Confirmed(1, raft::Index(5), At(1));
  reads_.Confirmed(2, raft::Index(7), At(1));
  reads_.Serve(raft::Index(4), At(2));
  EXPECT_THAT(answers_, IsEmpty());
  reads_.Serve(raft::Index(6), At(2));
  EXPECT_THAT(answers_, ElementsAre("a", "b"));
  reads_.Serve(raft::Index(7), At(2));
  EXPECT_THAT(answers_, ElementsAre("a", "b", "c"));
  EXPECT_EQ(reads_.size(), 0u);
}

TEST_F(ReadsTest, AQuestionThatFailedIsAskedAgainUnderANewContext) {
  Add("a");
  Ask();
  reads_.Failed(1);
  reads_.Failed(1);
  Ask();
  EXPECT_THAT(asked_, ElementsAre(1u, 2u));
  reads_.Confirmed(1, raft::Index(1), At(1));
  reads_.Serve(raft::Index(9), At(2));
  EXPECT_THAT(answers_, IsEmpty()) << "the answer to the old question";
  reads_.Confirmed(2, raft::Index(1), At(1));
  reads_.Serve(raft::Index(9), At(2));
  EXPECT_THAT(answers_, ElementsAre("a"));
  EXPECT_EQ(reads_.failed_total(), 1u);
}

TEST_F(ReadsTest, EachIsGivenUpInItsOwnTimeWhereverItWaits) {
  Add("confirmed");
  Ask();
  reads_.Confirmed(1, raft::Index(5), At(1));
  Add("asked", 1000);
  Ask();
  Add("fresh", 2000);
  reads_.Expire(At(3500), /*has_leader=*/false);
  EXPECT_THAT(answers_, ElementsAre("confirmed!"));
  reads_.Expire(At(4500), false);
  reads_.Expire(At(5500), false);
  EXPECT_THAT(answers_, ElementsAre("confirmed!", "asked!", "fresh!"));
  EXPECT_EQ(reads_.failed_total(), 1u) << "one question was never answered";
}

TEST_F(ReadsTest, WithALeaderTheyWaitLonger) {
  Add("a");
  Ask();
  reads_.Expire(At(6900), /*has_leader=*/true);
  EXPECT_THAT(answers_, IsEmpty());
  reads_.FailAll(errors::Stopped());
  EXPECT_THAT(answers_, ElementsAre("a!"));
  EXPECT_EQ(reads_.size(), 0u);
}

}  // namespace
}  // namespace keelson::server
