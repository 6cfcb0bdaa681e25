// Which hosts an agent waits for after a restore of the store, before a volume may start empty.
#include "cluster/agent/volumes/restore_guard.h"

#include "cluster/model/keys.h"
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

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

// The agent has seen a restore, and h2 has reported to the restored store.
class RestartAfterRestoreTest : public testing::ContainersFixture {
 protected:
  RestartAfterRestoreTest() {
    Report(volumes_, 5, /*restored=*/false);
    Report(volumes_, 5, /*restored=*/true);
    Report(volumes_, 6, /*restored=*/false);
    Run(absl::Minutes(1));
  }

  static void Report(testing::FakeVolumes& agent, model::Millis since, bool restored) {
    const model::HostInfo info{.other_volumes = std::vector<std::string>(),
                               .reporting_since = since};
    const std::string text = model::ToJson(info);
    EXPECT_EQ(agent.view.Apply(model::InfoKey("h2"), &text, agent.view.revision() + 1),
              absl::OkStatus());
    agent.Put(model::LiveKey("h2"), "{}", restored);
  }

  // The host that a restarted agent still awaits long after it has found a restored store.
  std::optional<std::string> AwaitedAfterRestart() {
    testing::FakeVolumes restarted(host_, engine_, files_);
    Report(restarted, 6, /*restored=*/true);
    host_.Advance(absl::Minutes(11));
    restarted.ledger.OnViewChanged(/*restored=*/false);
    return restarted.ledger.AwaitedHost();
  }
};

TEST_F(RestartAfterRestoreTest, AnAgentThatCouldNotSaveTheRestoreAwaitsNoSecondReport) {
  EXPECT_EQ(AwaitedAfterRestart(), std::nullopt);
}

TEST_F(RestartAfterRestoreTest, AnAgentThatHasSavedTheRestoreAwaitsANewReportAfterTheNextOne) {
  volumes_.ledger.OnRestoreSaved();
  Run();
  EXPECT_EQ(AwaitedAfterRestart(), "h2");
}

}  // namespace
}  // namespace keelson::agent
