#include "cluster/agent/store/heartbeat.h"

#include "gtest/gtest.h"
#include "tests/cluster/played_store.h"

namespace keelson {
namespace {

class HeartbeatTest : public ::testing::Test {
 protected:
  testing::PlayedStore store_;
  agent::Publisher publisher_{store_.client};
  agent::Heartbeat heartbeat_{store_.client, publisher_, "h1", [](auto) {}};
};

TEST_F(HeartbeatTest, TheLeaseOfAnAgentThatWasKilledEndsOnceTheHostLivesByANewOne) {
  heartbeat_.Start();
  etcdserverpb::LeaseGrantResponse granted;
  granted.set_id(8);
  granted.set_ttl(10);
  store_.Answer<etcdserverpb::LeaseGrantRequest>("/etcdserverpb.Lease/LeaseGrant", granted);
  etcdserverpb::TxnResponse before;
  before.set_succeeded(true);
  before.add_responses()->mutable_response_range()->add_kvs()->set_lease(7);
  before.add_responses()->mutable_response_put();
  const auto taken = store_.Answer<etcdserverpb::TxnRequest>("/etcdserverpb.KV/Txn", before);
  EXPECT_EQ(taken.success(1).request_put().lease(), 8);
  const auto revoked = store_.Answer<etcdserverpb::LeaseRevokeRequest>(
      "/etcdserverpb.Lease/LeaseRevoke", etcdserverpb::LeaseRevokeResponse());
  EXPECT_EQ(revoked.id(), 7);
}

}  // namespace
}  // namespace keelson
