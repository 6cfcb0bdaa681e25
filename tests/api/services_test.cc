// The wiring of the services, which kvd and the simulator share.
#include "server/v3/services.h"

#include <gtest/gtest.h>

#include <chrono>

#include "proto/etcd/rpc.pb.h"
#include "server/apply/errors.h"
#include "tests/node/node_cluster.h"
#include "tests/node/open_call.h"

namespace keelson::testing {
namespace {

using std::chrono::milliseconds;

TEST(ServicesTest, AWatchThatRequiresALeaderWaitsForOneBeforeItIsRefused) {
  NodeCluster cluster(3);
  const size_t leader = cluster.WaitForLeader();
  const size_t here = (leader + 1) % 3;
  ASSERT_EQ(cluster.Get(here, "k"), "-") << "it serves";
  cluster.member(leader).Crash();
  cluster.member((leader + 2) % 3).Crash();
  ASSERT_TRUE(cluster.RunUntil([&] { return !cluster.node(here).HasLeader(); }));
  const OpenCall watch(cluster, here, "/etcdserverpb.Watch/Watch", etcdserverpb::WatchRequest(),
                       {{"hasleader", "true"}});
  cluster.RunFor(milliseconds(900));
  EXPECT_FALSE(watch.over());
  cluster.RunFor(milliseconds(250));
  ASSERT_TRUE(watch.over());
  EXPECT_EQ(watch.status(), server::errors::NoLeader());
}

// What was heard of another lease says nothing of how soon this one ends.
TEST(ServicesTest, ARenewalIsNotLateBecauseItsStreamHasJustRenewedAnotherLease) {
  NodeCluster cluster(1);
  cluster.WaitForLeader();
  for (const int64_t lease : {7, 8}) {
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(lease);
    grant.set_ttl(60);
    ASSERT_TRUE(cluster.Call(0, "/etcdserverpb.Lease/LeaseGrant", grant).ok());
  }
  OpenCall stream(cluster, 0, "/etcdserverpb.Lease/LeaseKeepAlive",
                  etcdserverpb::LeaseKeepAliveRequest());
  size_t renewed = 0;
  for (const int64_t lease : {7, 8, 7, 8, 7, 8}) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(lease);
    cluster.member(0).Receive(
        [&stream, bytes = request.SerializeAsString()] { stream.call().Message(bytes); });
    cluster.RunFor(milliseconds(20));
    EXPECT_EQ(stream.messages(), ++renewed);
    cluster.RunFor(milliseconds(1500));
  }
}

}  // namespace
}  // namespace keelson::testing
