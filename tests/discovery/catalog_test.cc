// The registry, its names in DNS, and the ranges of large clusters.
#include "absl/strings/str_cat.h"
#include "cluster/agent/network/host_subnet.h"
#include "cluster/discovery/dns_state.h"
#include "cluster/net/dns/dns_registry.h"
#include "cluster/registry/layouts.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

class CatalogTest : public ::testing::Test {
 protected:
  void RunContainer(const std::string& keys) {
    view_.Put(model::InfoKey("h2"), ToJson(model::HostInfo{.address = "192.0.2.2"}));
    view_.Put(model::LiveKey("h2"), "");
    const model::SlotId slot{{model::AppId("shop"), "web"}, 1};
    const model::Allocation allocation{.id = model::AllocationId::New(slot, "h2", 1),
                                       .host = "h2",
                                       .slot = slot,
                                       .spec = Packed(keys)->services["web"]};
    view_.Put(AllocationKey(allocation.task()), ToJson(allocation));
    view_.Put(TaskStatusKey(allocation.task()),
              ToJson(model::TaskStatus{slot, model::Phase::kRunning, true, model::Health::kReady,
                                       "10.210.2.5"}));
  }

  // The container 10.210.1.5 shares a network with `web`, and 10.210.1.6 does not.
  std::string Resolve(const std::string& name, const char* asker = "192.0.2.99") const {
    const auto ip = [](const char* text) { return *net::Ipv4::Parse(text); };
    net::NetworkState state{.host = "h1",
                            .address = ip("192.0.2.1"),
                            .range = {ip("10.210.0.0"), 16},
                            .subnet = {ip("10.210.1.0"), 24},
                            .mtu = 1450};
    state.networks["shop_default"].members = {{ip("10.210.1.5")}, {ip("10.210.2.5")}};
    state.networks["other"].members = {{ip("10.210.1.6")}};
    discovery::AddRegistry(view_, state);
    const net::DnsNames names(*net::ParseNetworkState(ToJson(state)));
    std::string text;
    for (const auto& [address, port] : FindInstances(names, name, ip(asker)))
      absl::StrAppend(&text, address.Text(), ":", port, " ");
    return text;
  }

  View view_;
};

TEST_F(CatalogTest, EachClientGetsAnAddressThatItCanReach) {
  RunContainer("ports: ['8080:80']");
  EXPECT_EQ(Resolve("shop-web", "10.210.1.5"), "10.210.2.5:80 ");
  EXPECT_EQ(Resolve("shop-web", "10.210.1.6"), "192.0.2.2:8080 ");
  EXPECT_EQ(Resolve("shop-web"), "192.0.2.2:8080 ");
  RunContainer("expose: [81]");
  EXPECT_EQ(Resolve("shop-web", "10.210.1.5"), "10.210.2.5:81 ");
  EXPECT_EQ(Resolve("shop-web", "10.210.1.6"), "");
}

TEST_F(CatalogTest, TheLeaderIsTheOldestHealthyInstanceOfAnySource) {
  RunContainer("ports: ['8080:80'], x-service: api");
  view_.Store({"api/a"}, model::Registration{.address = "192.0.2.9", .port = 1, .order = 9});
  view_.Store({"api/b"}, model::Registration{.address = "192.0.2.8", .port = 1, .order = 8});
  EXPECT_EQ(Resolve("leader.api"), "192.0.2.2:8080 ");
  view_.Delete(model::LiveKey("h2"));
  EXPECT_EQ(Resolve("leader.api"), "192.0.2.8:1 ");
}

TEST_F(CatalogTest, TagsAndProtocolsSelectInstances) {
  view_.Store({"log/a"}, model::Registration{"192.0.2.1", 1, "udp", {"V1.2"}});
  view_.Store({"log/b"}, model::Registration{"192.0.2.2", 2, "tcp", {"blue"}});
  for (const char* name : {"v1.2.log", "_log._udp"}) EXPECT_EQ(Resolve(name), "192.0.2.1:1 ");
  for (const char* name : {"_log._blue", "_log._tcp"}) EXPECT_EQ(Resolve(name), "192.0.2.2:2 ");
  EXPECT_EQ(Resolve("green.log"), "");
}

TEST_F(CatalogTest, ThePassedCheckOfAFormerAddressDoesNotCount) {
  model::Registration record{.address = "192.0.2.1", .port = 1, .check = model::HealthCheck()};
  view_.Store({"db/a"}, record);
  EXPECT_EQ(Resolve("db"), "");
  view_.Store({"db/a"}, model::CheckResult{CheckedUrlOf(record)});
  EXPECT_EQ(Resolve("db"), "192.0.2.1:1 ");
  record.port = 2;
  view_.Store({"db/a"}, record);
  EXPECT_EQ(Resolve("db"), "");
}

TEST_F(CatalogTest, ARecordThatWasPutByHandIsValidatedToo) {
  for (const std::string value :
       {R"({"address":"1.2.3.4\n bind :22","port":1})", R"({"address":"1.2.3.4","port":0})",
        R"({"address":"1.2.3.4","port":1,"tags":["a b"]})"}) {
    EXPECT_FALSE(
        view_.Apply(model::KeyFor<model::Registration>({"db/a"}), &value, view_.revision() + 1)
            .ok());
  }
  EXPECT_THAT(registry::CatalogOf(view_), IsEmpty());
}

TEST(ExportTest, NoPrefixCoversTheClustersRecords) {
  for (const char* prefix : {"", "/", "/keelson", "/keelson/apps", "/keelson/places/_derived"})
    EXPECT_FALSE(registry::IsExportPrefix(prefix)) << prefix;
  EXPECT_TRUE(registry::IsExportPrefix("/keelson-dns"));
}

TEST(WideRangeTest, AWiderRangeHasMoreSubnetsAndKeepsTheFirstOnes) {
  EXPECT_EQ(agent::SubnetsIn("10.210.0.0/16"), 256);
  EXPECT_EQ(agent::SubnetsIn("10.208.0.0/12"), 4096);
  EXPECT_EQ(agent::HostSubnet("10.208.0.0/12", 3).Cidr(), "10.208.3.0/24");
  EXPECT_EQ(agent::HostSubnet("10.208.0.0/12", 4095).Gateway(), "10.223.255.1");
}

}  // namespace
}  // namespace keelson::edge
