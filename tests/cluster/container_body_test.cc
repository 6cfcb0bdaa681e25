#include "cluster/drivers/engine/container_body.h"

#include "gtest/gtest.h"
#include "tests/model/specs.h"

namespace keelson {
namespace {

// The body of the request for a service with only `spec`.
JsonValue BodyOf(const std::string& spec, const engine::ContainerOptions& options = {}) {
  return *ParseJson(
      engine::CreateContainer("web", testing::Parsed<model::ServiceSpec>(spec), options)
          .request.body);
}

std::string HostPart(const std::string& spec) { return ToJson(*BodyOf(spec).Find("HostConfig")); }

TEST(ContainerBodyTest, APortOfTheClusterIsExposedAndNotTakenOnTheHost) {
  EXPECT_EQ(
      ToJson(BodyOf(R"({"ports":[{"target":80,"published":8080,"protocol":"tcp"}]})")),
      R"({"Labels":{},"ExposedPorts":{"80/tcp":{}},"NetworkingConfig":{"EndpointsConfig":{"":{}}},)"
      R"("HostConfig":{"NetworkMode":"","RestartPolicy":{"Name":"no"}}})");
}

TEST(ContainerBodyTest, APortOfTheHostAloneIsTheEngines) {
  EXPECT_EQ(
      HostPart(R"({"network_mode":"bridge","ports":[)"
               R"({"target":5432,"published":5432,"protocol":"tcp","host_ip":"127.0.0.1"}]})"),
      R"({"PortBindings":{"5432/tcp":[{"HostIp":"127.0.0.1","HostPort":"5432"}]},)"
      R"("NetworkMode":"","RestartPolicy":{"Name":"no"}})");
}

TEST(ContainerBodyTest, OnlyOldEnginesGetAContainerWideMacAddress) {
  const model::ServiceSpec spec{.mac_address = "02:00:00:00:00:01"};
  const engine::Request request = engine::CreateContainer("web", spec, {}).request;
  const JsonValue body = *ParseJson(request.body);
  EXPECT_EQ(body.Find("MacAddress"), nullptr);
  EXPECT_EQ(ToJson(*body.Find("NetworkingConfig")),
            R"({"EndpointsConfig":{"":{"MacAddress":"02:00:00:00:00:01"}}})");
  EXPECT_EQ(request.old_below_minor, 44);
  EXPECT_EQ(ParseJson(request.old_body)->TextOf("MacAddress"), spec.mac_address);
}

TEST(ContainerBodyTest, LimitsHaveDockersUnits) {
  EXPECT_EQ(HostPart(R"({"network_mode":"none","deploy":{"resources":{"limits":)"
                     R"({"cpus":0.5,"memory":134217728,"pids":100}}},)"
                     R"("ulimits":{"nofile":{"soft":10,"hard":20},"nproc":{"soft":5,"hard":5}}})"),
            R"({"Memory":134217728,"PidsLimit":100,"NanoCpus":500000000,"Ulimits":[)"
            R"({"Name":"nofile","Soft":10,"Hard":20},{"Name":"nproc","Soft":5,"Hard":5}],)"
            R"("NetworkMode":"none","RestartPolicy":{"Name":"no"}})");
}

TEST(ContainerBodyTest, DeviceRequestsAndAnnotationsReachTheEngineUnlessAnOlderVersionStoredThem) {
  const std::string keys =
      R"("annotations":{"a":"b"},"deploy":{"resources":{"reservations":{"devices":[)"
      R"({"capabilities":["tpu"],"device_ids":["0"]}]}}}})";
  EXPECT_EQ(HostPart("{" + keys), HostPart("{}"));
  EXPECT_EQ(HostPart(R"({"all_keys":true,"gpus":[{"count":"all"}],)" + keys),
            R"({"Annotations":{"a":"b"},"DeviceRequests":[{"DeviceIDs":["0"],)"
            R"("Capabilities":[["tpu"]]},{"Count":-1,"Capabilities":[["gpu"]]}],)"
            R"("NetworkMode":"","RestartPolicy":{"Name":"no"}})");
}

TEST(ContainerBodyTest, LogsHaveAnEndUnlessTheServiceConfiguresThem) {
  const auto log = [](const std::string& spec, const std::string& driver) {
    const JsonValue body = BodyOf(spec, {.log_driver = driver});
    const JsonValue* const config = body.Find("HostConfig")->Find("LogConfig");
    return config != nullptr ? ToJson(*config) : "";
  };
  EXPECT_EQ(log("{}", "json-file"),
            R"({"Type":"json-file","Config":{"max-size":"10m","max-file":"3"}})");
  EXPECT_EQ(log("{}", "journald"), "");
  EXPECT_EQ(log(R"({"logging":{"driver":"json-file","options":{"max-size":"1g"}}})", "json-file"),
            R"({"Type":"json-file","Config":{"max-size":"1g"}})");
}

TEST(ContainerBodyTest, TheEngineRestartsWhatTheFileSays) {
  const auto policy = [](const std::string& spec) {
    const JsonValue body = BodyOf(spec);
    return ToJson(*body.Find("HostConfig")->Find("RestartPolicy"));
  };
  EXPECT_EQ(policy(R"({"restart":"on-failure:3"})"),
            R"({"Name":"on-failure","MaximumRetryCount":3})");
  EXPECT_EQ(policy(R"({"deploy":{"restart_policy":{"condition":"any"}}})"),
            R"({"Name":"unless-stopped"})");
  EXPECT_EQ(policy(R"({"restart":"always","deploy":{"restart_policy":{"condition":"none"}}})"),
            R"({"Name":"always"})");
}

TEST(ContainerBodyTest, ShippedFilesAreReadOnlyAndWhereTheHostHasThem) {
  EXPECT_EQ(ToJson(*BodyOf(R"({"network_mode":"none","volumes":[)"
                           R"({"type":"file","source":"abc","target":"/etc/x"},)"
                           R"({"type":"bind","source":"/srv","target":"/srv"},)"
                           R"({"type":"tmpfs","target":"/run","options":"size=1m"}]})",
                           {.paths = {{"/etc/x", "/var/lib/files/abc"}}})
                        .Find("HostConfig")
                        ->Find("Mounts")),
            R"([{"Type":"bind","Source":"/var/lib/files/abc","Target":"/etc/x","ReadOnly":true},)"
            R"({"Type":"bind","Source":"/srv","Target":"/srv"}])");
}

TEST(ContainerBodyTest, AServiceThatSharesNamespacesJoinsTheirOwner) {
  const JsonValue body =
      BodyOf(R"({"network_mode":"service:vpn","pid":"service:vpn"})", {.namespace_owner = "c1"});
  EXPECT_EQ(body.Find("HostConfig")->TextOf("NetworkMode"), "container:c1");
  EXPECT_EQ(body.Find("HostConfig")->TextOf("PidMode"), "container:c1");
}

TEST(ContainerBodyTest, AnImageIsMountedOnlyByDocker28OrLater) {
  const std::string spec =
      R"({"volumes":[{"type":"image","source":"site:1","target":"/site","image":{"subpath":"www"}}]})";
  EXPECT_EQ(
      ToJson(*BodyOf(spec).Find("HostConfig")->Find("Mounts")),
      R"([{"Type":"image","Source":"site:1","Target":"/site","ImageOptions":{"Subpath":"www"}}])");
  EXPECT_FALSE(engine::CheckSupport(testing::Parsed<model::ServiceSpec>(spec), "27.5.1").ok());
  EXPECT_TRUE(engine::CheckSupport(testing::Parsed<model::ServiceSpec>(spec), "28.0.0").ok());
}

}  // namespace
}  // namespace keelson
