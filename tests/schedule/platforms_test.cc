// A container is placed only on a host that can run its image.
#include "cluster/schedule/placement.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/cluster_maker.h"
#include "tests/model/specs.h"

namespace keelson {
namespace {

class PlatformsTest : public ::testing::Test {
 protected:
  PlatformsTest() {
    for (const std::string name : {"aarch64", "armv7l", "x86_64"}) {
      cluster_.Host(name);
      cluster_.ChangeHost(name, [&](model::HostInfo& host) { host.engine->architecture = name; });
    }
  }

  // Returns the hosts, which are named after their architectures, that may run the service.
  std::string HostsFor(const std::string& json) {
    schedule::Placement placement(cluster_.view());
    const auto service = schedule::ServiceOf("web", testing::Parsed<model::ServiceSpec>(json));
    std::string hosts;
    for (const std::string name : {"aarch64", "armv7l", "x86_64"}) {
      const bool chosen = placement.Choose(model::AppId("shop"), service, {}, name).host == name;
      if (chosen) hosts += (hosts.empty() ? "" : " ") + name;
    }
    return hosts;
  }

  testing::ClusterMaker cluster_;
};

TEST_F(PlatformsTest, AnImageOfUnknownPlatformsRunsAnywhere) {
  EXPECT_EQ(HostsFor("{}"), "aarch64 armv7l x86_64");
}

TEST_F(PlatformsTest, AnImageRunsOnTheHostsOfItsPlatforms) {
  EXPECT_EQ(HostsFor(R"({"image_platforms":["linux/amd64"]})"), "x86_64");
  EXPECT_EQ(HostsFor(R"({"image_platforms":["linux/amd64","linux/arm64"]})"), "aarch64 x86_64");
  EXPECT_EQ(HostsFor(R"({"image_platforms":["windows/amd64"]})"), "");
}

TEST_F(PlatformsTest, AHostAlsoRunsThe32BitFormOfItsArchitecture) {
  EXPECT_EQ(HostsFor(R"({"platform":"linux/arm/v7"})"), "aarch64 armv7l");
  EXPECT_EQ(HostsFor(R"({"image_platforms":["linux/386"]})"), "x86_64");
}

TEST_F(PlatformsTest, TheServicesPlatformChoosesAmongThoseOfItsImage) {
  EXPECT_EQ(HostsFor(R"({"platform":"arm64","image_platforms":["linux/amd64","linux/arm64"]})"),
            "aarch64");
}

}  // namespace
}  // namespace keelson
