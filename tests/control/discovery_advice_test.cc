// The services for which `plan` advises `endpoint_mode: dnsrr`.
#include "cluster/control/deploy/discovery_advice.h"

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "gmock/gmock.h"
#include "tests/model/specs.h"

namespace keelson::control {
namespace {

// Returns "CLIENT: SERVICE,..." for each advice. NET in `services` stands for a shared network.
std::vector<std::string> AdviceTexts(const std::string& services) {
  const std::string json = absl::StrReplaceAll(services, {{"NET", R"("networks":{"a":{}})"}});
  std::vector<std::string> texts;
  for (const DiscoveryAdvice& advice : DiscoveryAdviceFor(
           keelson::testing::Parsed<model::ApplicationSpec>(R"({"services":{)" + json + "}}"))) {
    texts.push_back(advice.client + ": " + absl::StrJoin(advice.services, ","));
  }
  return texts;
}

TEST(DiscoveryAdviceTest, PrometheusNeedsItForReplicatedServicesOfItsNetworksThatHaveNotChosen) {
  EXPECT_THAT(AdviceTexts(R"("monitor":{"image":"prom/prometheus:v2",NET},
      "web":{"image":"a",NET,"deploy":{"replicas":2}},
      "node":{"image":"quay.io/prometheus/node-exporter",NET,"deploy":{"mode":"global"}},
      "db":{"image":"a",NET},
      "chosen":{"image":"a",NET,"deploy":{"replicas":2,"endpoint_mode":"vip"}},
      "apart":{"image":"a","networks":{"b":{}},"deploy":{"replicas":2}})"),
              ::testing::ElementsAre("monitor: node,web"));
}

TEST(DiscoveryAdviceTest, SentinelNeedsItForEveryRedisServer) {
  EXPECT_THAT(AdviceTexts(R"("guard":{"image":"redis:7",NET,"command":["redis-sentinel","/s.conf"]},
      "main":{"image":"redis:7",NET}, "copy":{"image":"valkey/valkey",NET}, "web":{"image":"a",NET})"),
              ::testing::ElementsAre("guard: copy,main"));
}

TEST(DiscoveryAdviceTest, SentinelAlsoNeedsItForServersWithAContainerNameOrAHostname) {
  EXPECT_THAT(AdviceTexts(R"("guard":{"image":"redis:7",NET,"command":["redis-sentinel","/s.conf"]},
      "main":{"image":"redis:7",NET,"container_name":"one"},
      "copy":{"image":"redis:7",NET,"hostname":"two"})"),
              ::testing::ElementsAre("guard: copy,main"));
}

TEST(DiscoveryAdviceTest, AnOrdinaryApplicationGetsNoAdvice) {
  EXPECT_THAT(AdviceTexts(R"("proxy":{"image":"nginx",NET}, "queue":{"image":"redis",NET},
      "web":{"image":"a",NET,"deploy":{"replicas":2}})"),
              ::testing::IsEmpty());
}

}  // namespace
}  // namespace keelson::control
