// Members whose links are slow or break now and then.
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(SlowLinkTest, AWriteOutlastsTheElectionOfFiveDistantMembers) {
  server::NodeOptions options = NodeCluster::SmallOptions();
  options.heartbeat = milliseconds(500);
  options.election_timeout = seconds(5);
  NodeCluster cluster(5, options);
  for (size_t from = 0; from < 5; ++from) {
    for (size_t to = 0; to < 5; ++to)
      cluster.network().SetLag(cluster.member(from).id(), cluster.member(to).id(),
                               milliseconds(150));
  }
  cluster.RunFor(seconds(30));
  const size_t leader = cluster.WaitForLeader();
  cluster.member(leader).Pause();
  EXPECT_EQ(cluster.Put((leader + 1) % 5, "k", "v").status, absl::OkStatus());
}

TEST(SlowLinkTest, ASnapshotResumesAfterEachBreakWhileTheClusterTakesWrites) {
  server::NodeOptions options = NodeCluster::SmallOptions();
  options.snapshot_bytes_per_second = 4 << 10;
  options.snapshot_chunk_bytes = 1 << 10;
  NodeCluster cluster(3, options);
  const size_t leader = cluster.WaitForLeader(), lagging = (leader + 1) % 3;
  const auto write = [&](int count) {
    for (int i = 0; i < count; ++i)
      ASSERT_TRUE(cluster.Put(leader, absl::StrCat("k", i), std::string(1000, 'v')).ok());
  };
  ASSERT_TRUE(cluster.WaitForRest());
  cluster.member(lagging).Crash();
  write(300);
  ASSERT_TRUE(cluster.member(lagging).Start().ok());

  const auto received = [&] { return cluster.node(lagging).status().snapshot_received_bytes; };
  ASSERT_TRUE(cluster.RunUntil([&] { return received() > 4000; }));
  for (int breaks = 0; breaks < 2; ++breaks) {
    cluster.network().Cut(cluster.member(leader).id(), cluster.member(lagging).id());
    cluster.RunFor(seconds(40));
    write(60);
    const uint64_t before = received();
    cluster.network().Heal();
    ASSERT_TRUE(cluster.RunUntil([&] { return received() != before && received() > 0; }));
    EXPECT_GT(received(), before);
  }
  cluster.RunFor(seconds(120));
  ASSERT_TRUE(cluster.WaitForRest());
  EXPECT_EQ(cluster.node(lagging).counters().snapshots_installed, 1u);
  EXPECT_FALSE(cluster.LogLines(lagging, "received-bytes").empty());
}

}  // namespace
}  // namespace keelson::testing
