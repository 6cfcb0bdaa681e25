// What needs a simulated clock, or a cluster at an earlier entry version.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/keelson/entry.pb.h"
#include "server/apply/revert.h"
#include "tests/node/node_cluster.h"

namespace keelson::server {
namespace {

using keelson::testing::NodeCluster;

int64_t CompactionByDefaultAfterPutsOf(const std::string& key) {
  NodeOptions options = NodeCluster::SmallOptions();
  options.auto_compaction = {.mode = AutoCompaction::Mode::kPeriodic,
                             .period = std::chrono::seconds(10),
                             .yields_to_quota = true};
  NodeCluster cluster(1, options);
  cluster.WaitForLeader();
  for (const char* value : {"one", "two"}) EXPECT_TRUE(cluster.Put(0, key, value).ok());
  cluster.RunFor(std::chrono::seconds(30));
  return cluster.node(0).store().compact_revision();
}

TEST(ZooKeeperRetentionTest, TheDefaultCompactsAStoreThatHasOnlyTheTree) {
  EXPECT_EQ(CompactionByDefaultAfterPutsOf("/zookeeper/data/a"), 3);
}

TEST(ZooKeeperRetentionTest, TheDefaultKeepsTheHistoryOfOtherKeys) {
  EXPECT_LE(CompactionByDefaultAfterPutsOf("/config/size"), 0);
}

// Makes the node /app/a, deletes /app, and reverts that.
absl::Status RevertBeforeFinalize(v1::V2Write make) {
  NodeOptions options = NodeCluster::SmallOptions();
  options.entry_version = kV2RevertVersion - 1;
  NodeCluster cluster(1, options);
  EXPECT_TRUE(
      cluster.RunUntil([&] { return cluster.node(0).facts().version() == options.entry_version; }));
  make.set_path("/app/a");
  v1::V2Write erase;
  erase.set_method(v1::V2Write::DELETE);
  erase.set_path("/app");
  erase.set_recursive(true);
  for (const v1::V2Write& write : {make, erase}) {
    cluster.node(0).Write(WriteKind::kV2Write, write.SerializeAsString(),
                          [](const ApplyResult&) {});
    cluster.RunFor(std::chrono::seconds(1));
  }
  v1::RevertRequest request;
  request.set_prefix("/app/");
  request.set_revision(2);
  absl::Status status = cluster.Call(0, "/keelson.v1.History/Revert", request).status;
  EXPECT_EQ(cluster.node(0).store().revision(), status.ok() ? 4 : 3);
  EXPECT_EQ(cluster.Get(0, "keelson-v2/nodes/app"), "-") << "the previous release restores none";
  return status;
}

TEST(RevertBeforeFinalizeTest, PlainFilesAreRestored) {
  EXPECT_TRUE(RevertBeforeFinalize({}).ok());
}

TEST(RevertBeforeFinalizeTest, AnEmptyDirectoryOrATtlIsRefused) {
  v1::V2Write directory, expiring;
  directory.set_dir(true);
  expiring.set_ttl(500);
  expiring.set_lease(7);
  for (const v1::V2Write& write : {directory, expiring}) {
    EXPECT_THAT(RevertBeforeFinalize(write).ToString(), ::testing::HasSubstr("--finalize"));
  }
}

}  // namespace
}  // namespace keelson::server
