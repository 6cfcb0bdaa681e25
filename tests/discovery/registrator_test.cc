#include "cluster/discovery/registrator.h"

#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

// Each port is published as 9000, for IPv4 and IPv6. Returns the instances as JSON, or the error.
std::string Registered(const engine::Labels& variables, const std::vector<std::string>& ports,
                       bool meta_variables = false) {
  engine::ForeignContainer container{{.name = "box", .labels = {{"SERVICE_ZONE", "a"}}}, variables};
  for (const std::string& port : ports) {
    for (const char* address : {"0.0.0.0", "::"})
      container.bindings.push_back({port, address, 9000});
  }
  const auto instances = discovery::InstancesOf(container, {"h1", "192.0.2.1", {}, meta_variables});
  return instances.ok() ? model::EncodeText(*instances) : instances.status().ToString();
}

TEST(RegistratorTest, OnlyAContainerWithAServiceNameIsRegistered) {
  EXPECT_EQ(Registered({}, {"8/tcp"}), "[]");
  EXPECT_EQ(Registered({{"SERVICE_NAME", "db"}, {"SERVICE_IGNORE", "1"}}, {"8/tcp"}), "[]");
  EXPECT_EQ(Registered({{"SERVICE_NAME", "DB"}, {"SERVICE_TAGS", "x, y"}}, {"8/tcp"}),
            R"([{"service":"db","id":"h1:box:8","address":"192.0.2.1","port":9000,)"
            R"("tags":["x","y"],"meta":{"zone":"a"}}])");
}

TEST(RegistratorTest, EachOfSeveralPortsGetsItsOwnName) {
  const std::string json =
      Registered({{"SERVICE_NAME", "db"}, {"SERVICE_2_NAME", "admin"}, {"SERVICE_3_IGNORE", "1"}},
                 {"1/udp", "2/tcp", "3/tcp"});
  EXPECT_THAT(json, HasSubstr(R"("db-1","id":"h1:box:1:udp")"));
  EXPECT_THAT(json, HasSubstr(R"("admin","id":"h1:box:2")"));
  EXPECT_THAT(json, Not(HasSubstr("box:3")));
}

TEST(RegistratorTest, OtherVariablesArePublishedOnlyOnRequest) {
  const engine::Labels variables = {{"SERVICE_NAME", "db"}, {"SERVICE_PASSWORD", "hunter2"}};
  EXPECT_THAT(Registered(variables, {"1/tcp"}), Not(HasSubstr("hunter2")));
  EXPECT_THAT(Registered(variables, {"1/tcp"}, true), HasSubstr(R"("password":"hunter2")"));
}

TEST(RegistratorTest, AMissingPortOrAnUnknownCheckIsReported) {
  EXPECT_THAT(Registered({{"SERVICE_2_NAME", "db"}}, {"1/tcp"}), HasSubstr("publish the port"));
  EXPECT_THAT(Registered({{"SERVICE_NAME", "db"}, {"SERVICE_CHECK_TTL", "5s"}}, {"1/tcp"}),
              HasSubstr("SERVICE_CHECK_TTL is not supported"));
  EXPECT_THAT(Registered({{"SERVICE_NAME", "db"}, {"SERVICE_CHECK_SCRIPT", "false"}}, {"1/tcp"}),
              HasSubstr("SERVICE_CHECK_SCRIPT is not supported"));
  EXPECT_THAT(Registered({{"SERVICE_NAME", "db"}, {"SERVICE_2_CHECK_TCP", "true"}}, {"1/tcp"}),
              HasSubstr("SERVICE_2_* names a port"));
}

}  // namespace
}  // namespace keelson::edge
