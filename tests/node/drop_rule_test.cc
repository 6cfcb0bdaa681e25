#include "server/node/drop_rule.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <memory>
#include <string>

#include "raft/config_codec.h"

namespace keelson::server {
namespace {

using raft::EntryType;
using raft::NodeId;
using Ids = std::initializer_list<uint64_t>;

// The incarnation of each member equals its id.
raft::Configuration Voters(Ids voters, Ids outgoing = {}) {
  raft::Configuration result;
  for (const uint64_t id : voters) result.voters.emplace(id);
  for (const uint64_t id : outgoing) result.outgoing.emplace(id);
  for (const Ids ids : {voters, outgoing}) {
    for (const uint64_t id : ids) result.members[NodeId(id)].incarnation = id;
  }
  return result;
}

// Member 1 has five intact entries, and the content of the sixth is damaged.
class DropRuleTest : public ::testing::Test {
 protected:
  DropRuleTest() {
    aside_.entries.push_back({.entry = {.term = log_.last.term, .index = log_.last.index}});
    Append(EntryType::kNormal, "");
    damaged().intact = false;
  }
  void Append(EntryType type, const std::string& payload) {
    aside_.promised = {raft::Term(1), aside_.entries.back().entry.index.Next()};
    const auto bytes = std::make_shared<const std::string>(payload);
    aside_.entries.push_back(
        {.entry = raft::MakeEntry(aside_.promised, type, bytes), .has_head = true, .intact = true});
  }
  storage::SalvagedEntry& damaged() { return aside_.entries[1]; }
  bool DropsIfLackedBy(Ids peers) const {
    Incarnations lacking;
    for (const uint64_t id : peers) lacking[NodeId(id)] = id;
    return MayDropDamagedEnd(log_, aside_, lacking);
  }

  IntactLog log_{NodeId(1), {raft::Term(1), raft::Index(5)}, Voters({1, 2, 3}), Voters({1, 2, 3})};
  storage::SetAside aside_;
};

TEST_F(DropRuleTest, AnEntryThatIsKnownAsCommittedIsKept) {
  EXPECT_TRUE(DropsIfLackedBy({2, 3}));
  aside_.commit = damaged().entry.index;
  EXPECT_FALSE(DropsIfLackedBy({2, 3}));
}

TEST_F(DropRuleTest, AnEntryOfAnUnknownTermIsKept) {
  Append(EntryType::kNormal, "");
  damaged().entry.term = raft::Term();
  EXPECT_FALSE(DropsIfLackedBy({2, 3}));
}

TEST_F(DropRuleTest, BothHalvesOfAJointMembershipMustLackTheEntry) {
  log_.latest = Voters({1, 2, 4}, {1, 2, 3});
  EXPECT_FALSE(DropsIfLackedBy({2, 3}));
  EXPECT_FALSE(DropsIfLackedBy({2, 4}));
  EXPECT_TRUE(DropsIfLackedBy({2, 3, 4}));
}

TEST_F(DropRuleTest, AMemberThatMayBeCommittingItsOwnRemovalMustRespond) {
  log_.committed = Voters({1, 2, 3, 4});
  EXPECT_FALSE(DropsIfLackedBy({2, 3}));
  EXPECT_TRUE(DropsIfLackedBy({2, 3, 4}));
}

TEST_F(DropRuleTest, AnAddedMemberNeedNotRespondUnlessItMayHaveLed) {
  log_.latest = Voters({1, 2, 3, 4});
  log_.latest.members[NodeId(4)].incarnation = 0;
  EXPECT_TRUE(DropsIfLackedBy({2, 3}));
  Append(EntryType::kNoop, "");
  EXPECT_FALSE(DropsIfLackedBy({2, 3}));
}

TEST_F(DropRuleTest, TheResponseOfAWipedMemberDoesNotCount) {
  log_.latest.members[NodeId(3)].incarnation = 0;
  log_.committed = log_.latest;
  Append(EntryType::kConfig, raft::EncodeConfiguration(Voters({1, 2, 3})));
  EXPECT_TRUE(DropsIfLackedBy({2, 3}));
  EXPECT_FALSE(MayDropDamagedEnd(log_, aside_, {{NodeId(2), 2}, {NodeId(3), 99}}));
}

TEST_F(DropRuleTest, AnEntryIsKeptIfItMayBeTheOnlyRecordOfAVotersDisk) {
  log_.latest.members[NodeId(3)].incarnation = 0;
  log_.committed = log_.latest;
  EXPECT_TRUE(DropsIfLackedBy({2, 3}));
  damaged().entry.type = EntryType::kConfig;
  EXPECT_FALSE(DropsIfLackedBy({2, 3}));
}

TEST_F(DropRuleTest, AnUnrecordedDiskDoesNotMatterIfAQuorumOfRecordedDisksLacksTheEntry) {
  log_.latest = Voters({1, 2, 3, 4, 5});
  log_.latest.members[NodeId(5)].incarnation = 0;
  damaged().has_head = false;
  EXPECT_TRUE(DropsIfLackedBy({2, 3, 4, 5}));
}

TEST_F(DropRuleTest, AnEntryIsKeptIfTheMemberHasBecomeTheOnlyVoterAfterIt) {
  log_.committed = log_.latest = Voters({1, 2});
  EXPECT_TRUE(DropsIfLackedBy({2}));
  Append(EntryType::kConfig, raft::EncodeConfiguration(Voters({1})));
  EXPECT_FALSE(DropsIfLackedBy({2}));
}

TEST_F(DropRuleTest, AnEntryThatMayBeAConfigurationIsDroppedOnlyIfAQuorumLacksIt) {
  damaged().has_head = false;
  EXPECT_TRUE(DropsIfLackedBy({2, 3}));
  log_.committed = log_.latest = Voters({1, 2});
  EXPECT_FALSE(DropsIfLackedBy({2}));
}

}  // namespace
}  // namespace keelson::server
