// The resolver settings that the agent gives a container.
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

class ContainerResolverTest : public testing::ContainersFixture {
 protected:
  const JsonValue& HostConfig() { return *engine_.Find(kWeb)->body.Find("HostConfig"); }
};

TEST_F(ContainerResolverTest, AContainerGetsAWritableFileWithTheSearchDomainsOfTheHost) {
  ASSERT_TRUE(host_.disk.Write("/etc/resolv.conf", "nameserver 1.1.1.1\nsearch a.test\n", {}).ok());
  Want({Web("a", R"({"image":"nginx","dns":["192.0.2.1"]})")});
  const JsonValue& mount = HostConfig().ItemsOf("Mounts").at(0);
  EXPECT_FALSE(mount.BoolOf("ReadOnly"));
  EXPECT_EQ(host_.disk.Read(mount.TextOf("Source")).value(),
            "nameserver 10.210.1.1\nsearch a.test\noptions ndots:0\n");
  EXPECT_THAT(HostConfig().TextsOf("Dns"), ::testing::ElementsAre("10.210.1.1"));
  EXPECT_FALSE(states_["a"].outdated_resolver);
}

TEST_F(ContainerResolverTest, TheFileOfAReadOnlyContainerIsReadOnly) {
  Want({Web("a", R"({"image":"nginx","read_only":true})")});
  EXPECT_TRUE(HostConfig().ItemsOf("Mounts").at(0).BoolOf("ReadOnly"));
}

TEST_F(ContainerResolverTest, ANameServerThatIsNoAddressIsReported) {
  Want({Web("a", R"({"image":"nginx","dns":["dns.example"]})")});
  EXPECT_EQ(engine_.Find(kWeb), nullptr);
  EXPECT_THAT(states_["a"].message, ::testing::HasSubstr("\"dns.example\", which is not an IP"));
}

TEST_F(ContainerResolverTest, TheContainerOfAnOlderAgentIsKeptAndReportedAsOutdated) {
  const model::Allocation web = Web("a", R"({"image":"nginx"})");
  const engine::ContainerOptions released{.labels = {{engine::kAllocationLabel, "a"}},
                                          .endpoint = {"keelson", "10.210.1.9"}};
  const auto id = host_.Finish(engine_.Run(engine::CreateContainer(kWeb, *web.spec, released)));
  SendEvent(kWeb);
  Want({web});
  EXPECT_EQ(states_["a"].container, id.value());
  EXPECT_TRUE(states_["a"].outdated_resolver);
}

}  // namespace
}  // namespace keelson
