#include "cluster/agent/network/local_networks.h"

#include <algorithm>

#include "cluster/agent/network/external_networks.h"
#include "cluster/agent/network/host_links.h"
#include "cluster/model/keys.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/cluster/fake_host.h"
#include "tests/model/specs.h"

namespace keelson {
namespace {

using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr char kGateway[] = "10.210.1.1";

// A service with fixed addresses, and one that is in the network over all hosts besides.
class LocalNetworksTest : public ::testing::Test {
 protected:
  static model::Allocation Wanted(const std::string& use, const std::string& networks) {
    return {.id = model::AllocationId("a"),
            .slot = {{model::AppId("shop"), "db"}, 1},
            .spec = testing::Parsed<model::ServiceSpec>(R"({"networks":)" + use + "}"),
            .networks = testing::Parsed<model::NetworkSpecs>(networks)};
  }

  absl::Status Result(client::Future<client::Done> future) const {
    return host_.Finish(std::move(future)).status();
  }

  testing::FakeHost host_;
  testing::FakeEngine& engine_ = host_.engine;
  agent::LocalNetworks networks_{host_.loop, engine_};
  const model::Allocation alone_ =
      Wanted(R"({"shop_lan":{"ipv4_address":"172.28.0.5","aliases":["store"]}})",
             R"({"shop_lan":{"ipam":{"config":[{"subnet":"172.28.0.0/16"}]},"internal":true}})");
  const model::Allocation both_ =
      Wanted(R"({"shop_default":{},"shop_lan":{}})",
             R"({"shop_default":{},"shop_lan":{"ipam":{"config":[{"subnet":"172.28.0.0/16"}]}}})");
};

TEST_F(LocalNetworksTest, TheEngineHasANetworkWithTheSubnetOfTheFile) {
  ASSERT_TRUE(Result(networks_.CreateMissing(alone_, kGateway)).ok());
  ASSERT_TRUE(Result(networks_.CreateMissing(alone_, kGateway)).ok());
  ASSERT_THAT(engine_.networks(), SizeIs(1));
  const std::string made = ToJson(engine_.networks().begin()->second);
  EXPECT_THAT(made, HasSubstr(R"("Internal":true)"));
  EXPECT_THAT(made, HasSubstr(R"("Config":[{"Subnet":"172.28.0.0/16"}])"));
}

TEST_F(LocalNetworksTest, TheMacAddressOfAnOverlayNetworkReachesTheEndpoint) {
  const auto allocation =
      Wanted(R"({"shop_default":{"mac_address":"02:00:00:00:00:01"}})", R"({"shop_default":{}})");
  engine::ContainerOptions options;
  agent::SetNetworkOptions(agent::AttachmentsOf(allocation), kGateway, options);
  EXPECT_EQ(options.endpoint.mac, "02:00:00:00:00:01");
}

TEST_F(LocalNetworksTest, ContainersThatComeTogetherMakeItOnce) {
  auto first = networks_.CreateMissing(alone_, kGateway);
  auto second = networks_.CreateMissing(alone_, kGateway);
  ASSERT_TRUE(Result(std::move(second)).ok());
  ASSERT_TRUE(Result(std::move(first)).ok());
  const auto made =
      std::count(engine_.asked().begin(), engine_.asked().end(), "POST /networks/create");
  EXPECT_EQ(made, 1);
}

// An engine that takes a second to create a network.
class SlowToCreate final : public engine::Link {
 public:
  explicit SlowToCreate(testing::FakeHost& host) : host_(host) {}
  client::Future<engine::Reply> Send(engine::Request request) override {
    if (request.path == "/networks/create") KEELSON_AWAIT(host_.loop.Sleep(absl::Seconds(1)));
    KEELSON_AWAIT_RESULT(reply, host_.engine.Send(std::move(request)));
    co_return reply;
  }

 private:
  testing::FakeHost& host_;
};

TEST_F(LocalNetworksTest, ANetworkThatWasCreatedDuringASweepIsRemovedByALaterOne) {
  testing::FakeHost host;
  SlowToCreate link(host);
  agent::LocalNetworks networks(host.loop, link);
  const auto is_used = [](const std::string&) { return false; };
  agent::Detach(networks.CreateMissing(alone_, kGateway));
  host.Advance();
  ASSERT_TRUE(host.Finish(networks.RemoveUnused(is_used)).ok());
  host.Advance(absl::Seconds(1));
  ASSERT_THAT(host.engine.networks(), SizeIs(1));
  ASSERT_TRUE(host.Finish(networks.RemoveUnused(is_used)).ok());
  EXPECT_THAT(host.engine.networks(), IsEmpty());
}

TEST_F(LocalNetworksTest, AContainerHasItsAddressAndNamesThereAndAPortOnTheHost) {
  const agent::Attachments attachment = agent::AttachmentsOf(alone_);
  engine::ContainerOptions options;
  agent::SetNetworkOptions(attachment, kGateway, options);
  EXPECT_FALSE(attachment.overlay);
  EXPECT_EQ(options.endpoint.address, "172.28.0.5");
  EXPECT_THAT(options.endpoint.aliases, Contains("store"));
  EXPECT_EQ(options.forward_address, kGateway);
  const auto spec =
      testing::Parsed<model::ServiceSpec>(R"({"ports":[{"target":80,"published":8080}]})");
  const std::string body = engine::CreateContainer("db", spec, options).request.body;
  EXPECT_THAT(body,
              HasSubstr(R"("PortBindings":{"80/tcp":[{"HostIp":"10.210.1.1","HostPort":""}]})"));
}

TEST_F(LocalNetworksTest, AContainerInBothKindsHasAnAddressInEach) {
  const agent::Attachments attachment = agent::AttachmentsOf(both_);
  EXPECT_TRUE(attachment.overlay);
  ASSERT_THAT(attachment.local, SizeIs(1));
  // It leaves by the one whose name sorts first.
  EXPECT_GT(attachment.local[0].network, "keelson");
  engine::ContainerOptions options;
  agent::SetNetworkOptions(attachment, kGateway, options);
  EXPECT_EQ(options.nameserver, kGateway);
  EXPECT_EQ(options.forward_address, std::nullopt);
}

TEST_F(LocalNetworksTest, ASubnetThatIsTakenHereIsReportedWithItsHolder) {
  model::Allocation blog = alone_;
  blog.spec = testing::Parsed<model::ServiceSpec>(R"({"networks":{"blog_lan":{}}})");
  blog.networks = testing::Parsed<model::NetworkSpecs>(
      R"({"blog_lan":{"ipam":{"config":[{"subnet":"172.28.9.0/24"}]}}})");
  ASSERT_TRUE(Result(networks_.CreateMissing(alone_, kGateway)).ok());
  const absl::Status refused = Result(networks_.CreateMissing(blog, kGateway));
  EXPECT_TRUE(absl::IsFailedPrecondition(refused));
  EXPECT_THAT(std::string(refused.message()),
              HasSubstr("its subnet 172.28.9.0/24 overlaps with the network shop_lan"));
  blog.networks = testing::Parsed<model::NetworkSpecs>(
      R"({"blog_lan":{"ipam":{"config":[{"subnet":"10.0.0.0/8"}]}}})");
  EXPECT_TRUE(absl::IsFailedPrecondition(Result(networks_.CreateMissing(blog, kGateway))));
}

TEST_F(LocalNetworksTest, AnExternalNetworkIsTheOneOfTheApplicationThatMakesIt) {
  model::ClusterView view;
  const std::string made = model::ToJson(alone_);
  ASSERT_TRUE(view.Apply(model::AllocationKey({"h1", alone_.id}), &made, 1).ok());
  const model::Allocation guest = Wanted(R"({"shop_lan":{}})", R"({"shop_lan":{"external":true}})");
  const model::Allocation here = agent::ResolveExternalNetworks(guest, view, "h1");
  EXPECT_EQ(agent::AttachmentsOf(here).local.at(0).network,
            agent::AttachmentsOf(alone_).local.at(0).network);
  const model::Allocation elsewhere = agent::ResolveExternalNetworks(guest, view, "h2");
  const absl::Status refused = Result(networks_.CreateMissing(elsewhere, kGateway));
  EXPECT_TRUE(absl::IsFailedPrecondition(refused));
  EXPECT_THAT(std::string(refused.message()), HasSubstr("exists only on h1"));
}

TEST_F(LocalNetworksTest, AnAddressWithoutASubnetIsRefusedWithAdvice) {
  const model::Allocation wrong =
      Wanted(R"({"shop_lan":{"ipv4_address":"172.28.0.5"}})", R"({"shop_lan":{}})");
  EXPECT_THAT(std::string(Result(networks_.CreateMissing(wrong, kGateway)).message()),
              HasSubstr("give it one"));
}

TEST_F(LocalNetworksTest, ANetworkGoesWhenNoContainerUsesItAnyMore) {
  ASSERT_TRUE(Result(networks_.CreateMissing(alone_, kGateway)).ok());
  const auto used = [](const std::string&) { return true; };
  const auto unused = [](const std::string&) { return false; };
  ASSERT_TRUE(Result(networks_.RemoveUnused(used)).ok());
  EXPECT_THAT(engine_.networks(), SizeIs(1));
  ASSERT_TRUE(Result(networks_.RemoveUnused(unused)).ok());
  EXPECT_THAT(engine_.networks(), IsEmpty());
}

TEST(HostLinksTest, ContainersTakeWhatTheLinkTakesWithoutTheEnvelope) {
  const std::vector<agent::HostLink> links = {
      {.name = "eth0", .address = *net::Ipv4::Parse("10.0.0.1"), .prefix = 24, .mtu = 1400}};
  EXPECT_EQ(agent::MtuBetweenHosts(links, "10.0.0.1", 0), 1400);
  EXPECT_EQ(agent::MtuBetweenHosts(links, "10.0.0.1", 1450), 1400);
  EXPECT_EQ(agent::MtuBetweenHosts(links, "10.0.0.1", 1300), 1350);
  EXPECT_EQ(agent::MtuBetweenHosts(links, "192.0.2.1", 0), 0);
  EXPECT_EQ(agent::MtuBetweenContainers(1400), 1350);
  EXPECT_EQ(agent::MtuBetweenContainers(0), 1450);
}

}  // namespace
}  // namespace keelson
