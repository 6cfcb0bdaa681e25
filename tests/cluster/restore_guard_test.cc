// Which hosts an agent waits for after a restore of the store, before a volume may start empty.
#include "cluster/agent/volumes/restore_guard.h"

#include "cluster/model/keys.h"
#include "gmock/gmock.h"

namespace keelson::agent {
namespace {

class RestoreGuardTest : public ::testing::Test {
 protected:
  void Register(const std::string& host, const std::vector<std::string>& unregistered = {}) {
    model::HostInfo info;
    info.unregistered_hosts = unregistered;
    Put(model::LiveKey(host), "");
    Put(model::InfoKey(host), model::ToJson(info));
  }
  void Put(const std::string& key, const std::string& value) {
    ASSERT_EQ(view_.Apply(key, &value, view_.revision() + 1), absl::OkStatus());
  }

  model::ClusterView view_;
};

TEST_F(RestoreGuardTest, AHostNamesAPeerThatTheBackupLacksForTenMinutes) {
  RestoreGuard guard{.peers = {{"h1", 5}, {"h2", 5}}};
  Register("h1");
  guard.Update(view_, true, 1000);
  EXPECT_THAT(guard.Unregistered(), ::testing::ElementsAre("h2"));
  guard.Update(view_, false, 601'000);
  EXPECT_THAT(guard.Unregistered(), ::testing::IsEmpty());
}

TEST_F(RestoreGuardTest, AHostWaitsForAHostThatOnlyItsPeerRemembers) {
  const RestoreGuard guard;
  Register("h1");
  Register("h3", {"h2"});
  EXPECT_EQ(guard.FirstAwaited(view_), "h2");
  Register("h2");
  EXPECT_EQ(guard.FirstAwaited(view_), std::nullopt);
}

}  // namespace
}  // namespace keelson::agent
