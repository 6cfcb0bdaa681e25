// A start on a damaged log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "server/node/log_directory.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

// Flips a bit in each copy of `text` in the log of the stopped member.
void DamageLogAt(SimMember& member, const std::string& text) {
  const std::string dir = server::LogDirectory(member.options());
  const auto names = member.disk().List(dir);
  int flipped = 0;
  for (const std::string& name : *names) {
    const std::string path = storage::JoinPath(dir, name);
    const size_t at = storage::ReadFile(member.disk(), path, 1 << 20)->find(text);
    if (at != std::string::npos && member.disk().FlipBit(path, at * 8).ok()) ++flipped;
  }
  ASSERT_GT(flipped, 0);
}

TEST(LogRebuildTest, AllMembersStartWithDamageInEntriesThatTheirStoresHold) {
  NodeCluster cluster(3);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(cluster.Put(0, absl::StrCat(i), absl::StrCat("flushed-", i)).ok());
  }
  ASSERT_TRUE(cluster.WaitForRest());
  int flushed = 0;
  for (int i = 0; i < 3; ++i) cluster.node(i).MakeCheckpoint([&](auto) { ++flushed; });
  ASSERT_TRUE(cluster.RunUntil([&] { return flushed == 3; }));
  ASSERT_TRUE(cluster.Put(0, "last", "only in the log").ok());
  for (int i = 0; i < 3; ++i) cluster.member(i).Crash();
  for (int i = 0; i < 3; ++i) {
    DamageLogAt(cluster.member(i), absl::StrCat("flushed-", i));
    ASSERT_EQ(cluster.member(i).Start(), absl::OkStatus());
    EXPECT_EQ(cluster.LogLines(i, "rebuilt the damaged log").size(), 1U);
  }
  cluster.WaitForLeader();
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(cluster.Get(i, absl::StrCat(i)), absl::StrCat("flushed-", i));
    EXPECT_EQ(cluster.Get(i, "last"), "only in the log");
    EXPECT_TRUE(cluster.Put(i, "next", "v").ok());
  }
}

TEST(LogRebuildTest, AMemberRefusesToStartIfADamagedEntryIsOnlyInTheLog) {
  NodeCluster cluster(1);
  ASSERT_TRUE(cluster.Put(0, "k", "not flushed").ok());
  cluster.member(0).Crash();
  DamageLogAt(cluster.member(0), "not flushed");
  const absl::Status started = cluster.member(0).Start();
  EXPECT_TRUE(absl::IsDataLoss(started));
  EXPECT_THAT(started.ToString(), ::testing::HasSubstr(".wal' at offset "));
  EXPECT_THAT(started.ToString(), ::testing::HasSubstr("entries that the store does not hold"));
}

}  // namespace
}  // namespace keelson::testing
