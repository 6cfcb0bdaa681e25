#include "cluster/agent/tasks/exclusive_locks.h"

#include "gtest/gtest.h"
#include "tests/cluster/fake_disk.h"
#include "tests/cluster/played_store.h"

namespace keelson {
namespace {

TEST(ExclusiveLocksTest, ALockThatAnotherHostHoldsIsForgottenWhenTheStoreRefusesItsRelease) {
  testing::PlayedStore store;
  testing::FakeDisk disk;
  const net::GuardFile file{.all = {{"shop-db-1", {.slot = "shop/db/1", .until = 1}}}};
  ASSERT_TRUE(disk.WriteUnsynced("/guard", net::ToText(file)).ok());
  agent::ExclusiveLocks locks(store.client, disk, {.host = "h1", .guard_file = "/guard"});
  locks.Start();
  locks.RetainOnly({});
  store.Refuse(absl::PermissionDeniedError("etcdserver: permission denied"));
  store.loop().RunReady();
  EXPECT_TRUE(net::ReadGuardFile(disk.Read("/guard").value()).all.empty());
}

}  // namespace
}  // namespace keelson
