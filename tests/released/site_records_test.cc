// Today's scheduler and agent on the application `site` of d3e5289: README.md.
#include "cluster/agent/network/net_state.h"
#include "cluster/agent/tasks/desired_allocations.h"
#include "cluster/agent/volumes/volume_ledger.h"
#include "cluster/discovery/dns_state.h"
#include "cluster/ingress/host_plan.h"
#include "cluster/ingress/renewals.h"
#include "cluster/ingress/routes.h"
#include "cluster/jobs/schedules.h"
#include "cluster/model/backup_records.h"
#include "cluster/model/kept_log.h"
#include "cluster/schedule/planner.h"
#include "cluster/schedule/reconciler.h"
#include "tests/cluster/fake_host.h"
#include "tests/released/kept_records.h"

namespace keelson::released {
namespace {

constexpr model::Millis kAnHourLater = 1'798'778'100'000;

class ReleasedSiteTest : public ::testing::Test {
 protected:
  static std::string AgentFile(const std::string& name) { return KeptText("agents/h1/" + name); }

  const KeptRecords kept_{"records.json"};
  const model::ClusterView& view_ = kept_.view;
  const agent::LocalState local_ = agent::ReadLocalState(AgentFile("plan.json")).value();
  testing::FakeHost host_;
};

TEST_F(ReleasedSiteTest, EveryFieldOfRoutesCertificatesJobsServicesAndBackupsIsRead) {
  kept_.ExpectWholeTable<model::Route>();
  kept_.ExpectWholeTable<model::Certificate>();
  kept_.ExpectWholeTable<model::Issuer>();
  kept_.ExpectWholeTable<model::IngressReport>();
  kept_.ExpectWholeTable<model::ScheduleStatus>();
  kept_.ExpectWholeTable<model::RegistrySetting>();
  kept_.ExpectWholeTable<model::BackupSetting>();
  kept_.ExpectWholeTable<model::BackupStatus>();
  kept_.ExpectWholeTable<model::BackupTarget>();
  kept_.ExpectWholeTable<model::StoreBackupRequest>();
  kept_.ExpectWholeTable<model::StoreBackupStatus>();
  // The stored registration also has two fields with their defaults, which the codec omits.
  const auto& registered = view_.records().Of<model::Registration>();
  EXPECT_EQ(model::EncodeText(registered.at({"orders-db/10.99.0.1:5432"})),
            R"({"address":"10.99.0.1","port":5432,"tags":["primary"],"order":107})");
}

TEST_F(ReleasedSiteTest, AllocationsAndTheReleaseAreWrittenBackByteForByte) {
  ASSERT_EQ(view_.tasks().size(), 2u);
  for (const auto& [id, task] : view_.tasks()) {
    EXPECT_EQ(ToJson(task.allocation.value()), kept_.texts.TextOf(AllocationKey(id)));
  }
  const model::AppId app("site");
  EXPECT_EQ(ToJson(view_.apps().at(app).releases.at(1)), kept_.texts.TextOf(ReleaseKey(app, 1)));
}

TEST_F(ReleasedSiteTest, TheSchedulerChangesNoRecordAndOrdersNoCertificate) {
  for (const auto& action : schedule::Schedule(view_, kAnHourLater).actions) {
    ADD_FAILURE() << KeyOf(action) << ": " << CauseName(action.cause);
  }
  EXPECT_TRUE(schedule::RepairEndpoints(view_).actions.empty());
  EXPECT_TRUE(ingress::DecideRoutes(view_).empty());
  EXPECT_TRUE(ingress::DueCertificates(view_, kAnHourLater).empty());
  EXPECT_TRUE(ingress::UselessCertificates(view_, kAnHourLater).empty());
}

TEST_F(ReleasedSiteTest, TheJobStartsAtItsStoredTimeAndNotEarlier) {
  constexpr model::Millis kDue = 1'835'415'000'000;
  const auto berlin_in_winter = [](const std::string&) { return absl::FixedTimeZone(3600); };
  EXPECT_TRUE(jobs::DecideSchedules(view_, kDue - 1, berlin_in_winter).empty());
  const auto changes = jobs::DecideSchedules(view_, kDue, berlin_in_winter);
  ASSERT_EQ(changes.size(), 1u);
  EXPECT_TRUE(changes[0].start.has_value());
}

TEST_F(ReleasedSiteTest, TheFilesOfTheAgentAreWrittenBackUnchanged) {
  EXPECT_EQ(agent::ToJson(local_), AgentFile("plan.json"));
  EXPECT_EQ(ToJson(model::ReadKeptLog(AgentFile("log.json")).value()), AgentFile("log.json"));
  const std::string routes = AgentFile("ingress.json");
  EXPECT_EQ(ToJson(ingress::ReadHostPlan(routes).value()), routes);
}

TEST_F(ReleasedSiteTest, TheStoreAsksForTheContainersThatTheAgentHas) {
  ASSERT_TRUE(host_.disk.Write("/plan.json", AgentFile("plan.json"), {}).ok());
  agent::DesiredAllocations desired(host_.loop, host_.workers, host_.disk,
                                    {.host = "h1", .path = "/plan.json", .boot = local_.boot});
  EXPECT_FALSE(desired.rebooted());
  EXPECT_FALSE(desired.Update(view_, local_.epoch));
  EXPECT_EQ(desired.local().allocations.size(), 2u);
}

TEST_F(ReleasedSiteTest, TheAgentKnowsItsVolumeWithoutTheStore) {
  ASSERT_TRUE(host_.disk.Write("/volumes.json", AgentFile("volumes.json"), {}).ok());
  const model::ClusterView empty;
  agent::Publisher publisher(host_.client);
  agent::HostReport report(publisher, local_, {.host = "h1"});
  const agent::VolumeLedger ledger({host_.loop, host_.workers, host_.disk, empty, report},
                                   {"h1", "/volumes.json", [] { return kAnHourLater; }});
  EXPECT_EQ(ledger.Known("site_rows"), view_.resources().volumes().at("site_rows"));
}

TEST_F(ReleasedSiteTest, TheProxyGetsTheRoutesAndCertificatesThatItHad) {
  EXPECT_EQ(ToJson(ingress::PlanFor(view_, "h1")), AgentFile("ingress.json"));
}

TEST_F(ReleasedSiteTest, TheNetworkProcessGetsTheStateAndTheRegistryThatItHad) {
  const net::NetworkState saved = net::ParseNetworkState(AgentFile("net.json")).value();
  EXPECT_EQ(net::ToJson(saved), AgentFile("net.json"));
  auto state = agent::NetworkStateOf(view_, "h1", {.nameservers = saved.nameservers}).value();
  discovery::AddRegistry(view_, state);
  state.revision = saved.revision;
  EXPECT_EQ(net::ToJson(state), AgentFile("net.json"));
}

}  // namespace
}  // namespace keelson::released
