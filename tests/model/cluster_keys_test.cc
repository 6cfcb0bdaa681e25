#include "proto/keelson/cluster_keys.h"

#include <tuple>
#include <vector>

#include "gtest/gtest.h"

namespace keelson::cluster_keys {
namespace {

// Members of different versions must judge a log entry alike. If this test fails, restore the row,
// and add one whose `since` is the next cluster version.
TEST(ClusterKeysTest, ThePermissionsOfReleasedClusterVersionsNeverChange) {
  constexpr uint32_t kLastReleasedVersion = 6;
  using Permissions = std::tuple<std::string_view, HostReaders, HostWriters, AppUsers, uint32_t>;
  const std::vector<Permissions> released = {
      {"/keelson/authority", HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kNo, 0},
      {"/keelson/identities/", HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kNo, 0},
      {"/keelson/revoked/", HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kNo, 0},
      {"/keelson/scheduler", HostReaders::kAllHosts, HostWriters::kManagerClaim, AppUsers::kRead,
       0},
      {"/keelson/hosts/", HostReaders::kAllHosts, HostWriters::kOwnHost, AppUsers::kRead, 0},
      {"/keelson/settings/", HostReaders::kAllHosts, HostWriters::kNone, AppUsers::kRead, 0},
      {"/keelson/subnets/", HostReaders::kAllHosts, HostWriters::kHostClaim, AppUsers::kRead, 0},
      {"/keelson/places/", HostReaders::kAllHosts, HostWriters::kSchedulerLeader, AppUsers::kRead,
       0},
      {"/keelson/exclusive/", HostReaders::kAllHosts, HostWriters::kHostClaim, AppUsers::kNo, 0},
      {"/keelson/allocations/", HostReaders::kOwnHost, HostWriters::kSchedulerLeader, AppUsers::kNo,
       0},
      {"/keelson/apps/", HostReaders::kManagers, HostWriters::kSchedulerLeader, AppUsers::kNo, 0},
      {"/keelson/files/", HostReaders::kManagers, HostWriters::kSchedulerLeader, AppUsers::kNo, 0},
      {"/keelson/exec/", HostReaders::kManagers, HostWriters::kNone, AppUsers::kNo, 0},
      {"/keelson/machines/", HostReaders::kManagers, HostWriters::kNone, AppUsers::kNo, 0},
  };

  std::vector<Permissions> present;
  for (const Row& row : kTable) {
    if (row.since <= kLastReleasedVersion)
      present.emplace_back(row.prefix, row.readers, row.writers, row.users, row.since);
  }
  EXPECT_EQ(present, released);
}

}  // namespace
}  // namespace keelson::cluster_keys
