// No record of one application crashes or stalls the scheduler.
#include "cluster/model/app_limits.h"
#include "cluster/model/backup_coverage.h"
#include "cluster/schedule/admission.h"
#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::HasSubstr;
using LimitsTest = testing::DataFixture;

TEST_F(LimitsTest, AScaleBeyondTheLimitFailsAndKeepsTheContainersUntilItIsCorrected) {
  Up(Service("web", ""));
  const auto before = cluster_.IdsOf("web");
  Edit([](model::DesiredState& desired) { desired.scale["web"] = 100'000'000; });
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kFailed);
  EXPECT_THAT(cluster_.StatusOf("shop").message, HasSubstr("at most 10000 containers"));
  EXPECT_EQ(cluster_.IdsOf("web"), before);
  Edit([](model::DesiredState& desired) { desired.scale["web"] = 2; });
  EXPECT_EQ(cluster_.StatusOf("shop").step, Step::kReady);
}

TEST_F(LimitsTest, TheStatusOfManyWaitingReplicasFitsIntoOneRequest) {
  Up(Service("web", "", On(std::string(2000, 'x'))));
  Edit([](model::DesiredState& desired) { desired.scale["web"] = 1000; });
  EXPECT_LE(std::ssize(ToJson(cluster_.StatusOf("shop"))), model::AppLimits().status_bytes);
  EXPECT_THAT(Waiting(), HasSubstr("xxx"));
}

TEST_F(LimitsTest, AServiceWhoseAllocationTheStoreWouldRefuseFails) {
  Up(Service("web", "", "", std::string(800'000, 'x')));
  EXPECT_THAT(cluster_.StatusOf("shop").message, HasSubstr("bytes of settings"));
}

TEST_F(LimitsTest, AJobWithTheNameOfAServiceIsNotPlacedAndRemovedForEver) {
  cluster_.Run("shop", "web", R"({"image":"a"})");
  Up(Service("web", "", R"(,"deploy":{"replicas":0})"));
  EXPECT_THAT(Waiting(), HasSubstr("name of a service"));
}

TEST_F(LimitsTest, AnApplicationThatRanAboveALimitBeforeTheUpgradeStillFailsOver) {
  std::string mounts = R"({"type":"tmpfs","target":"/t"})";
  for (int64_t i = 0; i < model::AppLimits().mounts_of_service; ++i)
    absl::StrAppend(&mounts, R"(,{"type":"tmpfs","target":"/t)", i, "\"}");
  cluster_.Up("shop", "{" + Service("web", mounts) + "}");
  const int64_t release = cluster_.last_release();
  cluster_.Put(RolloutStatusKey(model::AppId("shop")),
               ToJson(model::RolloutStatus{Step::kReady, release, release}));
  for (int round = 0; round < 2; ++round)
    cluster_.Make(schedule::RecordExistingUses(cluster_.view(), 1), SIZE_MAX);
  cluster_.Up("blog", "{" + Service("page", mounts) + "}");
  cluster_.Settle();
  EXPECT_THAT(cluster_.StatusOf("blog").message, HasSubstr("the limit is 500"));
  const std::string host = HostOf("web");
  Lose(host);
  EXPECT_NE(HostOf("web"), host);
}

TEST_F(LimitsTest, AnApplicationThatOutgrewALimitWhileTheUpgradeWasTakenBackKeepsRunning) {
  cluster_.Make(schedule::RecordExistingUses(cluster_.view(), 1), 1);
  std::string mounts = R"({"type":"tmpfs","target":"/t"})";
  for (int64_t i = 0; i < model::AppLimits().mounts_of_service; ++i)
    absl::StrAppend(&mounts, R"(,{"type":"tmpfs","target":"/t)", i, "\"}");
  cluster_.Up("shop", "{" + Service("web", mounts) + "}");
  const int64_t release = cluster_.last_release();
  cluster_.Put(RolloutStatusKey(model::AppId("shop")),
               ToJson(model::RolloutStatus{Step::kReady, release, release}));
  for (int round = 0; round < 2; ++round)
    cluster_.Make(schedule::RecordMissedUses(cluster_.view()), SIZE_MAX);
  EXPECT_TRUE(schedule::RecordMissedUses(cluster_.view()).actions.empty());
  cluster_.Settle();
  EXPECT_EQ(cluster_.HostsOf("web").size(), 1U);
}

TEST_F(LimitsTest, ARecordThatIsNotUtf8IsUnreadableInsteadOfKeepingTheSchedulerBusy) {
  cluster_.Make(schedule::RecordExistingUses(cluster_.view(), 1), 1);
  Up(Service("web", ""));
  cluster_.PutUnreadable("/keelson/apps/shop/runs/a", "{\"spec\":{\"networks\":{\"\xff\":{}}}}");
  EXPECT_EQ(cluster_.Step(), 0U);
}

// Calls `check` once for each extreme value of each number, string and name in `json`.
void WithExtremeValues(JsonValue& json, const std::function<void()>& check) {
  const auto vary = [&check](std::string& text, std::initializer_list<const char*> values) {
    const std::string usual = text;
    for (const char* const value : values) {
      text = value;
      check();
    }
    text = usual;
  };
  if (json.kind == JsonValue::Kind::kNumber) vary(json.text, {"0", "-1", "9e18", "-9e18"});
  if (json.is_text()) vary(json.text, {"", "a/b", "web"});
  for (JsonValue& item : json.items) WithExtremeValues(item, check);
  for (auto& [name, member] : json.members) {
    if (member.is_object()) vary(name, {"", "a/b"});
    WithExtremeValues(member, check);
  }
}

constexpr char kRecordsWithManyKeys[] = R"({
  "wanted":{"release":9,"attempt":1,"scale":{"web":2},"renewed":{"db":1},"stop_timeout":1,
    "new_volumes":["v"],"new_volumes_at":1,"moves":{"web/1":{"to":"h2","revision":1}}},
  "status":{"step":"rolling","release":9,"attempt":1,"good":1,"since":1,"new_volumes_at":1,
    "refused":{"web":["h1"]},"new_volumes":{"v":1}},
  "runs/once":{"spec":{"image":"a","mem_reservation":1,"volumes_from":["db"]}},
  "releases/9":{"number":9,"application":{"name":"shop","networks":{"n":{}},"services":{
    "db":{"image":"a","platform":"linux/amd64","x-priority":60,"neighbours":{"with":["blog/page"]},
      "volumes":[{"type":"volume","source":"v","target":"/v"},{"type":"volume","target":"/w"},
                 {"type":"bind","source":"/srv","target":"/s"}]},
    "web":{"image":"b","networks":{"n":{"aliases":["w"]}},"depends_on":{"db":{}},
      "ports":[{"target":80,"published":80,"protocol":"tcp","host_ip":"10.0.0.1"}],
      "listing":{"name":"w"},"routes":[{"host":"a.test","port":80}],
      "deploy":{"replicas":2,"resources":{"reservations":{"cpus":0.1,"memory":1}},
        "update_config":{"parallelism":1,"delay":1,"monitor":1,"max_failure_ratio":0.5},
        "placement":{"max_replicas_per_node":2,"constraints":["node.hostname != h9"],
                     "preferences":[{"spread":"node.labels.zone"}]}}}}}}})";

TEST_F(LimitsTest, NoExtremeValueInARecordKeepsAnotherApplicationFromStarting) {
  cluster_.Make(schedule::RecordExistingUses(cluster_.view(), 1), 1);
  Up(Service("web", ""));
  JsonValue records = *ParseJson(kRecordsWithManyKeys);
  WithExtremeValues(records, [&] {
    if (HasFailure()) return;
    SCOPED_TRACE(ToJson(records));
    testing::ClusterMaker cluster = cluster_;
    for (const auto& [name, record] : records.members) {
      const std::string key = "/keelson/apps/shop/" + name;
      const std::string value = ToJson(record);
      if (!model::ClusterView().Apply(key, &value, 1).ok()) return;
      cluster.Put(key, value);
    }
    cluster.Up("blog", R"({"page":{"image":"a"}})");
    cluster.Settle();
    (void)CoverageOf(cluster.view(), model::AppId("shop"));
    EXPECT_EQ(cluster.StatusOf("blog").step, Step::kReady);
  });
}

}  // namespace
}  // namespace keelson
