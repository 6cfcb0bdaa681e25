// A checkpoint of a lease's remaining time must not reach a later lease with the same id.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "proto/keelson/entry.pb.h"
#include "tests/node/node_cluster.h"

namespace keelson::testing {
namespace {

using std::chrono::milliseconds;

v1::LogEntry GrantOf(int64_t id, int64_t ttl) {
  v1::LogEntry entry;
  entry.mutable_lease_grant()->set_id(id);
  entry.mutable_lease_grant()->set_ttl(ttl);
  return entry;
}

void Forward(const v1::LogEntry& entry, SimMember& leader) {
  const auto payload = std::make_shared<const std::string>(entry.SerializeAsString());
  leader.Inject(raft::NodeId(2), server::ForwardProposal{.sequence = 1, .payload = payload});
}

TEST(LeaseCheckpointTest, ALeaseThatIsRevokedAndGrantedAgainInTheTurnOfATickInheritsNone) {
  server::NodeOptions options = NodeCluster::SmallOptions();
  options.lease_checkpoint_every = milliseconds(500);
  NodeCluster cluster(1, options);
  cluster.RunFor(std::chrono::seconds(3));
  for (const int64_t id : {7, 8}) {
    const v1::LogEntry grant = GrantOf(id, 60);
    ASSERT_TRUE(cluster.Call(0, "/etcdserverpb.Lease/LeaseGrant", grant.lease_grant()).ok());
  }
  // The checkpoints become due after a second, while no tick runs.
  cluster.RunFor(milliseconds(500));
  cluster.member(0).Pause();
  cluster.RunFor(milliseconds(700));

  v1::LogEntry revoke;
  revoke.mutable_lease_revoke()->set_id(7);
  Forward(revoke, cluster.member(0));
  Forward(GrantOf(7, 3600), cluster.member(0));
  cluster.node(0).leases().Tick(/*quorum_contact=*/true);
  cluster.member(0).Resume();
  cluster.RunFor(milliseconds(200));

  const server::LeaseTable& table = cluster.node(0).lease_table();
  ASSERT_EQ(table.GrantedTtl(7), 3600);
  EXPECT_FALSE(table.IsCheckpointed(7));
  EXPECT_TRUE(table.IsCheckpointed(8));
}

}  // namespace
}  // namespace keelson::testing
