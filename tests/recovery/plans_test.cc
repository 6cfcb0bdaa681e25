#include <gmock/gmock.h>

#include "cluster/model/keys.h"
#include "cluster/recovery/app_plan.h"
#include "cluster/recovery/cluster_backup.h"

namespace keelson::recovery {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr model::Millis kHour = 3'600'000;

TEST(BackupPlans, AreDueOnScheduleOnRequestAndAfterADeployment) {
  BackupPlan plan{.schedule = model::BackupSchedule::Parse("6h").value_or(model::BackupSchedule())};
  EXPECT_TRUE(plan.IsDue(kHour));
  plan.last = plan.After(kHour, kHour, true, absl::OkStatus());
  EXPECT_FALSE(plan.IsDue(5 * kHour));
  EXPECT_TRUE(plan.IsDue(6 * kHour));
  BackupPlan requested = plan;
  requested.request = "now";
  EXPECT_TRUE(requested.IsDue(kHour));
  plan.releases.insert({model::AppId("shop"), 1, kHour});
  EXPECT_TRUE(plan.IsDue(2 * kHour));
}

TEST(BackupPlans, RetryAFailureLaterAndKeepTheTimeOfTheLastGoodBackup) {
  BackupPlan plan{.schedule = {}, .last = {.saved = 5}};
  plan.last = plan.After(kHour, kHour, false, absl::UnavailableError("down"));
  EXPECT_EQ(plan.last.saved, 5);
  EXPECT_FALSE(plan.IsDue(kHour + 59'000));
  EXPECT_TRUE(plan.IsDue(kHour + 60'000));
}

TEST(BackupPlans, LetNoDeploymentPushAScheduledBackupOut) {
  BackupPlan plan{.schedule = model::BackupSchedule::Parse("6h").value_or(model::BackupSchedule())};
  std::vector<restic::Snapshot> snapshots;
  for (const model::Millis now : {kHour, 6 * kHour, 7 * kHour, 8 * kHour, 9 * kHour}) {
    snapshots.push_back({.time = absl::FromUnixMillis(now), .tags = {{"kind", "store"}}});
    if (plan.FollowsOnlyDeployment(now)) snapshots.back().tags["cause"] = "deployment";
    plan.last = plan.After(now, now, true, absl::OkStatus());
  }
  EXPECT_EQ(RetainedStores(snapshots, {.last = 1}), (std::set{6 * kHour, 9 * kHour}));
}

class AppPlans : public ::testing::Test {
 protected:
  AppPlans() {
    application_.services["db"] =
        model::ServiceSpec{.image = "db",
                           .mounts = {{.source = "shop_rows", .target = "/rows"},
                                      {.source = "shop_cache", .target = "/cache"}}};
    application_.volumes = {{"shop_rows", {}}, {"shop_cache", {.ephemeral = true}}};
    Put(model::ReleaseKey(app_, 2), ToJson(model::Release{2, 9 * kHour, "", application_}));
    Put(model::DesiredStateKey(app_), ToJson(model::DesiredState{.release = 2}));
    Put(model::RolloutStatusKey(app_), ToJson(model::RolloutStatus{.release = 2, .good = 2}));
  }
  void Put(const std::string& key, const std::string& value) {
    EXPECT_EQ(saved_.Apply(key, &value, saved_.revision() + 1), absl::OkStatus());
  }
  Source Saved(int64_t number, model::Millis at) const {
    return {.snapshot = {.tags = ReleaseId{app_, number, at}.ToTags()}};
  }

  const model::AppId app_{"shop"};
  model::ApplicationSpec application_{.name = app_};
  model::ClusterView saved_;
};

TEST_F(AppPlans, ChooseTheReleaseOfTheDataEvenIfItsNumberWasReused) {
  const std::vector<Source> sources = {Saved(1, kHour), Saved(1, 3 * kHour), Saved(1, 8 * kHour),
                                       Saved(2, 9 * kHour)};
  const VolumeSources volumes = {{"shop_rows", {"nas", {.time = 4 * kHour, .release = 1}}}};
  EXPECT_EQ(ChooseRelease(saved_, app_, sources, volumes), &sources[1]);
  EXPECT_EQ(ChooseRelease(saved_, app_, sources, {}), &sources[3]);
}

TEST_F(AppPlans, StartOnlyEphemeralAndNamedVolumesEmpty) {
  const VolumePlan plan = PlanVolumes(saved_, application_, {}, {});
  EXPECT_EQ(plan.lacking, std::set<std::string>{"shop_rows"});
  EXPECT_TRUE(plan.lost.contains("shop_rows")) << "a record keeps `kvctl start` off it";
  EXPECT_EQ(plan.empty, std::set<std::string>{"shop_cache"});
  EXPECT_TRUE(PlanVolumes(saved_, application_, {}, {"shop_rows"}).lacking.empty());
}

TEST_F(AppPlans, RestoreAVolumeOfTheImageThatTheSavedStoreDoesNotKnow) {
  const model::Volume record{
      "h1", {{app_, "db"}, 1}, model::DataKind::kAnonymousVolume, "/data", 1};
  const VolumeSources volumes = {{"shop_db_1_data", {"nas", {.record = record}}}};
  EXPECT_TRUE(PlanVolumes(saved_, application_, volumes, {}).restored.contains("shop_db_1_data"));
}

TEST_F(AppPlans, StartATmpfsEmptyEvenIfItHasABackup) {
  application_.volumes["shop_rows"].driver_opts = {{"type", "tmpfs"}, {"device", "tmpfs"}};
  const model::Volume record{.host = "h1", .owner = {{app_, "db"}, 1}, .generation = 1};
  const VolumeSources volumes = {{"shop_rows", {"nas", {.record = record}}}};
  EXPECT_THAT(PlanVolumes(saved_, application_, volumes, {}).empty, Contains("shop_rows"));
}

TEST_F(AppPlans, WarnOfAReadOnlyHostPathAndOfDataFromBeforeAnEmptyStart) {
  const auto bind = [](const char* path) {
    return model::MountSpec{
        .type = model::MountType::kBind, .source = path, .target = path, .read_only = true};
  };
  application_.services["web"] =
      model::ServiceSpec{.image = "web", .mounts = {bind("/srv/conf"), bind("/etc/localtime")}};
  model::Volume record{.host = "h1", .owner = {{app_, "db"}, 1}, .generation = 1};
  const VolumePlan plan{.restored = {{"shop_rows", {"nas", {.record = record}}}}};
  Put(model::VolumeKey("shop_rows"), ToJson(record));
  EXPECT_THAT(CaveatsOf(saved_, application_, plan), ElementsAre(HasSubstr("/srv/conf")));
  ++record.generation;
  Put(model::VolumeKey("shop_rows"), ToJson(record));
  EXPECT_THAT(CaveatsOf(saved_, application_, plan), Contains(HasSubstr("started empty")));
}

}  // namespace
}  // namespace keelson::recovery
