#include "cluster/model/codec.h"

#include "cluster/model/app_records.h"
#include "cluster/model/endpoint.h"
#include "cluster/model/host_records.h"
#include "cluster/model/task_status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/model/specs.h"

namespace keelson::model {
namespace {

using keelson::testing::Parsed;

template <typename T>
std::string ErrorOf(const absl::StatusOr<T>& result) {
  return std::string(result.status().message());
}

TEST(CodecTest, ARecordIsReadBackAsItWasWritten) {
  const HostInfo host{.address = "10.0.0.1",
                      .port = 7600,
                      .subnet = 3,
                      .cpus = 1.5,
                      .memory = 1 << 30,
                      .engine = EngineFacts{"20.10", "linux", "x86_64"},
                      .version = "1",
                      .clock_ahead = -5,
                      .held_ports = {{80, "tcp", "nginx"}},
                      .volumes = {"a", "b"},
                      .conditions = {.engine = Condition{false, "no response", 9}}};
  EXPECT_EQ(ReadHostInfo(ToJson(host)).value(), host);
  const RolloutStatus status{.step = RolloutStatus::Step::kRollingBack,
                             .release = 4,
                             .good = 3,
                             .message = "web \"failed\"",
                             .waiting = {{"web", 2, "no capacity"}},
                             .since = 7,
                             .refused = {{"web", {"h1"}}}};
  EXPECT_EQ(ReadRolloutStatus(ToJson(status)).value(), status);
  const DesiredState desired{.release = 2,
                             .stopped = true,
                             .stopped_services = {"db"},
                             .scale = {{"web", 0}},
                             .new_volumes = {"v"},
                             .moves = {{{"web", 2}, {"h1", 5}}}};
  EXPECT_EQ(ReadDesiredState(ToJson(desired)).value(), desired);
}

TEST(CodecTest, EnumsAreStoredAsTheFlagsThatReleasedVersionsRead) {
  EXPECT_EQ(ToJson(HostSettings{.availability = Availability::kDrained}),
            R"({"labels":{},"cordoned":true,"drained":true})");
  EXPECT_EQ(ToJson(TaskStatus{.health = Health::kRefusedRepeatedly}),
            R"({"seat":"","phase":"preparing","failing":true,"refused":true,"since":0})");
  for (const Health health : {Health::kNotReady, Health::kReady, Health::kFailing, Health::kRefused,
                              Health::kRefusedRepeatedly}) {
    EXPECT_EQ(ReadTaskStatus(ToJson(TaskStatus{.health = health}), {}).value().health, health);
  }
}

TEST(CodecTest, UnknownFieldsSurviveAChangeAtEveryDepth) {
  DesiredState desired =
      ReadDesiredState(
          R"({"release":1,"paused":true,"moves":{"web/1":{"to":"h1","revision":5,"data":true}}})")
          .value();
  desired.release = 2;
  desired.paused = false;
  desired.moves.begin()->second.to = "h2";
  EXPECT_EQ(ToJson(desired),
            R"({"release":2,"moves":{"web/1":{"to":"h2","revision":5,"data":true}}})");
  HostSettings settings = ReadHostSettings(R"({"zone":[1],"labels":{},"cordoned":true})").value();
  settings.availability = Availability::kActive;
  EXPECT_EQ(ToJson(settings), R"({"zone":[1],"labels":{}})");
}

TEST(CodecTest, AnEditedApplicationKeepsAllOtherBytes) {
  ApplicationSpec application = Parsed<ApplicationSpec>(
      R"({"services":{"web":{"tty":false,"cpus":0.50,"x-a":null,"image":"a"},"db":{}}})");
  ServiceSpec web = *application.services.at("web");
  web.pinned = "sha256:1";
  application.services["web"] = web;
  EXPECT_EQ(ToJson(application),
            R"({"services":{"web":{"tty":false,"cpus":0.50,"x-a":null,"image":"a",)"
            R"("pinned":"sha256:1"},"db":{}}})");
}

TEST(CodecTest, AnErrorNamesThePathAndNeverTheValue) {
  EXPECT_EQ(ErrorOf(ReadRelease(
                R"({"number":1,"application":{"services":{"web":{"ports":[{"target":"pw"}]}}}})")),
            "application.services.web.ports.0.target must be a number, not this string");
  EXPECT_EQ(ErrorOf(ReadDesiredState("{}")), "release is missing");
  EXPECT_EQ(ErrorOf(ReadDesiredState("[]")), "the value must be an object, not a list");
  EXPECT_EQ(ErrorOf(ReadJob("password")), "the value is not JSON");
  EXPECT_THAT(ErrorOf(ReadJob(R"({"spec":{"volumes":[{"type":"mirror"}]}})")),
              ::testing::StartsWith("spec.volumes.0.type must be one of volume bind"));
}

TEST(CodecTest, ExtensionsThatReleasedVersionsStoredWithoutACheckCanBeRead) {
  const auto spec = Parsed<ServiceSpec>(R"({"x-proxy-protocol":"yes","x-tolerations":"gpu"})");
  EXPECT_FALSE(spec.proxy_protocol);
  EXPECT_TRUE(spec.tolerations.empty());
}

TEST(CodecTest, AnEndpointHasNeitherTheEnvironmentNorUnknownFields) {
  const Allocation allocation =
      ReadAllocation(R"({"app":"a","service":"s","token":"pw","spec":{"image":"i",)"
                     R"("environment":{"A":"pw"},"command":["pw"],"x-key":"pw"}})",
                     {})
          .value();
  EXPECT_THAT(ToJson(Endpoint(allocation)), ::testing::Not(::testing::HasSubstr("pw")));
  EXPECT_THAT(ToJson(OrphanReportOf(allocation)), ::testing::Not(::testing::HasSubstr("pw")));
}

}  // namespace
}  // namespace keelson::model
