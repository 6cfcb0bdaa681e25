#include "cluster/net/dns/dns_desk.h"

#include <gmock/gmock.h>

#include <map>
#include <set>

#include "tests/cluster_net/dns_packets.h"
#include "tests/cluster_net/states.h"

namespace keelson::net {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::UnorderedElementsAre;

class DnsDeskTest : public ::testing::Test {
 protected:
  DnsDeskTest() { desk_.Use(std::make_shared<DnsNames>(ExampleState())); }

  // What `asker` hears; without an answer, "forward" or "ignore" is in `verdict`.
  DnsFacts Ask(const std::string& asker, const std::string& name, int type = 1) {
    return AskPacket(asker, DnsQuestion(name, type));
  }

  DnsFacts AskPacket(const std::string& asker, const std::string& packet,
                     DnsDesk::Transport transport = DnsDesk::Transport::kUdp) {
    std::string answer;
    const auto verdict = desk_.Judge(packet, *Ipv4::Parse(asker), transport, answer);
    if (verdict == DnsDesk::Verdict::kForward) return {.verdict = "forward"};
    if (verdict == DnsDesk::Verdict::kIgnore) return {.verdict = "ignore"};
    if (verdict == DnsDesk::Verdict::kLater) return {.verdict = "later"};
    return FactsOf(answer);
  }

  const std::string shop_ = "10.210.1.9", blog_ = "10.210.1.20", vault_ = "10.210.1.30";
  DnsDesk desk_{1};
};

TEST_F(DnsDeskTest, EachProjectSeesItsOwnService) {
  EXPECT_THAT(Ask(shop_, "web").records, ElementsAre("A 10.210.1.9"));
  EXPECT_THAT(Ask(blog_, "web").records, ElementsAre("A 10.210.1.20"));
}

TEST_F(DnsDeskTest, NamesAreFoundInAnyCaseAndWithTheirNetwork) {
  EXPECT_THAT(Ask(shop_, "DATABASE").records, ElementsAre("A 10.210.2.5"));
  EXPECT_THAT(Ask(shop_, "shop-db-1.shop_default").records, ElementsAre("A 10.210.2.5"));
}

TEST_F(DnsDeskTest, OnlyReadyMembersAreAnsweredUnlessNoneIs) {
  EXPECT_THAT(Ask(shop_, "web").records, ElementsAre("A 10.210.1.9"));
  EXPECT_THAT(Ask(shop_, "db").records, ElementsAre("A 10.210.2.5"));
}

TEST_F(DnsDeskTest, ANameWithoutMembersDoesNotExistAndIsNotAskedElsewhere) {
  const DnsFacts facts = Ask(shop_, "mail");
  EXPECT_EQ(facts.code, 3);
  EXPECT_THAT(facts.records, ElementsAre("SOA"));
}

TEST_F(DnsDeskTest, AServiceHasNoIPv6AddressAndThatIsSaidAtOnce) {
  const DnsFacts facts = Ask(shop_, "web", 28);
  EXPECT_EQ(facts.code, 0);
  EXPECT_THAT(facts.records, ElementsAre("SOA"));
}

TEST_F(DnsDeskTest, SrvNamesPortAndContainer) {
  for (const char* const name : {"_80._tcp.web", "_http._tcp.web"}) {
    EXPECT_THAT(Ask(shop_, name, 33).records, ElementsAre("SRV 80 shop-web-1", "A 10.210.1.9"));
  }
  EXPECT_EQ(Ask(shop_, "_81._tcp.web", 33).code, 3);
  EXPECT_EQ(Ask(shop_, "_80._udp.web", 33).code, 3);
}

TEST_F(DnsDeskTest, AnAddressHasTheNameOfItsContainerForThoseWhoMayKnow) {
  EXPECT_THAT(Ask(shop_, "5.2.210.10.in-addr.arpa", 12).records,
              ElementsAre("PTR shop-db-1.shop_default"));
  EXPECT_EQ(Ask(blog_, "5.2.210.10.in-addr.arpa", 12).code, 3);
  EXPECT_EQ(Ask(shop_, "1.2.0.192.in-addr.arpa", 12).verdict, "forward");
}

TEST_F(DnsDeskTest, EverythingElseIsAskedOfTheNameservers) {
  EXPECT_EQ(Ask(shop_, "example.org").verdict, "forward");
  EXPECT_EQ(Ask(blog_, "db").verdict, "forward");
}

TEST_F(DnsDeskTest, AContainerWithoutAWayOutGetsNoNamesFromOutside) {
  EXPECT_EQ(Ask(vault_, "example.org").code, 5);
  EXPECT_THAT(Ask(vault_, "web").records, ElementsAre("A 10.210.1.10"));
}

TEST_F(DnsDeskTest, AContainerThatIsNotKnownYetWaitsForTheStateThatTellsOfIt) {
  EXPECT_EQ(Ask("10.210.1.99", "db").verdict, "later");
  EXPECT_EQ(Ask("10.210.1.99", "example.org").verdict, "forward");
}

TEST_F(DnsDeskTest, NobodyOutsideOfThisHostIsServed) {
  EXPECT_EQ(Ask("192.0.2.1", "example.org").code, 5);
  EXPECT_EQ(Ask("10.210.2.5", "web").code, 5);
}

TEST_F(DnsDeskTest, TheHostItselfSeesAllNetworks) {
  EXPECT_THAT(Ask("10.210.1.1", "web.blog_default").records, ElementsAre("A 10.210.1.20"));
  EXPECT_THAT(Ask("10.210.1.1", "web.shop_default").records, ElementsAre("A 10.210.1.9"));
}

TEST_F(DnsDeskTest, AContainerThatDoesNotRunIsNotNamed) {
  NetworkState state = ExampleState();
  Member& db = state.networks["shop_default"].members[2];
  db.runs = false;
  desk_.Use(std::make_shared<DnsNames>(std::move(state)));
  EXPECT_EQ(Ask(shop_, "db").code, 3);
}

// The shop's web is also in `commons`, which sorts first, and where the blog has a `db`.
class SharedNetworkTest : public DnsDeskTest {
 protected:
  SharedNetworkTest() {
    const Ipv4 own = *Ipv4::Parse("10.210.0.8"), other = *Ipv4::Parse("10.210.0.9");
    shop().services = {{own, {"db", "Database"}}};
    shop().members[2].service_address = own;
    Member web = shop().members[0];
    web.network_rank = 1;
    Member db = shop().members[2];
    db.address = *Ipv4::Parse("10.210.2.6");
    db.names = {"db", "blog-db-1", "database", "mail"};
    db.service_address = other;
    state_.networks["commons"] = {.members = {web, db},
                                  .services = {{other, {"db", "database", "mail"}}}};
    Use();
  }
  Network& shop() { return state_.networks["shop_default"]; }
  void Use() { desk_.Use(std::make_shared<DnsNames>(*ParseNetworkState(ToJson(state_)))); }

  NetworkState state_ = ExampleState();
};

TEST_F(SharedNetworkTest, OnlyTheFirstNetworkWithANameAnswersIt) {
  EXPECT_THAT(Ask(shop_, "db").records, ElementsAre("A 10.210.0.8"));
  EXPECT_THAT(Ask(shop_, "database").records, ElementsAre("A 10.210.0.8"));
  EXPECT_THAT(Ask(shop_, "tasks.db").records, ElementsAre("A 10.210.2.5"));
  EXPECT_THAT(Ask(shop_, "_5432._tcp.db", 33).records,
              ElementsAre("SRV 5432 shop-db-1", "A 10.210.2.5"));
}

TEST_F(SharedNetworkTest, TheOtherServiceKeepsTheNamesThatOnlyItHas) {
  EXPECT_THAT(Ask(shop_, "db.commons").records, ElementsAre("A 10.210.0.9"));
  EXPECT_THAT(Ask(shop_, "tasks.db.commons").records, ElementsAre("A 10.210.2.6"));
  EXPECT_THAT(Ask(shop_, "blog-db-1").records, ElementsAre("A 10.210.2.6"));
}

TEST_F(SharedNetworkTest, AServiceThatIsDownDoesNotLeaveItsNameToTheNextNetwork) {
  shop().members.pop_back();
  shop().services[0].down = true;
  Use();
  for (const char* const name : {"db", "tasks.db", "database", "mail", "tasks.mail"})
    EXPECT_EQ(Ask(shop_, name).code, 3) << name;
}

TEST_F(SharedNetworkTest, AReverseLookupGivesANameThatLeadsBackToTheAddress) {
  EXPECT_THAT(Ask(shop_, "9.1.210.10.in-addr.arpa", 12).records,
              ElementsAre("PTR shop-web-1.shop_default"));
  EXPECT_THAT(Ask(shop_, "9.0.210.10.in-addr.arpa", 12).records, ElementsAre("PTR db.commons"));
}

TEST_F(SharedNetworkTest, ANetworkWithASubnetAnswersWithItsOwnAddresses) {
  Member db = shop().members[2];
  db.address = *Ipv4::Parse("172.28.0.5");
  shop().engine_members = std::vector<Member>{db};
  Use();
  EXPECT_THAT(Ask(shop_, "db").records, ElementsAre("A 172.28.0.5"));
  EXPECT_THAT(Ask(shop_, "5.0.28.172.in-addr.arpa", 12).records,
              ElementsAre("PTR shop-db-1.shop_default"));
}

// Both `web` and `db` have addresses. `db` has the alias `Database`.
class ServiceNamesTest : public DnsDeskTest {
 protected:
  ServiceNamesTest() {
    const Ipv4 web = *Ipv4::Parse("10.210.0.7"), db = *Ipv4::Parse("10.210.0.8");
    shop().services = {{web, {"web"}}, {db, {"db", "Database"}}};
    for (Member& member : shop().members)
      member.service_address = member.service == "web" ? web : db;
    Use();
  }
  Network& shop() { return state_.networks["shop_default"]; }
  void Use() { desk_.Use(std::make_shared<DnsNames>(state_)); }

  NetworkState state_ = ExampleState();
};

TEST_F(ServiceNamesTest, TheNameAndTheAliasesOfAServiceGiveItsAddress) {
  for (const char* const name : {"db", "database", "db.shop_default"}) {
    EXPECT_THAT(Ask(shop_, name).records, ElementsAre("A 10.210.0.8")) << name;
  }
}

TEST_F(ServiceNamesTest, TasksAndContainerNamesGiveTheAddressesOfContainers) {
  for (const char* const name : {"tasks.db", "tasks.database", "shop-db-1"}) {
    EXPECT_THAT(Ask(shop_, name).records, ElementsAre("A 10.210.2.5")) << name;
  }
  EXPECT_THAT(Ask(blog_, "tasks.web").records, ElementsAre("A 10.210.1.20"));
}

TEST_F(ServiceNamesTest, AContainerGetsItsOwnAddressForItsServiceEvenBeforeItIsReady) {
  EXPECT_THAT(Ask("10.210.1.9", "web").records, ElementsAre("A 10.210.1.9"));
  EXPECT_THAT(Ask("10.210.1.10", "web.shop_default").records, ElementsAre("A 10.210.1.10"));
}

TEST_F(ServiceNamesTest, AServiceResolvesBeforeItsFirstContainerButNotWhileItIsDown) {
  shop().members.pop_back();
  Use();
  EXPECT_THAT(Ask(shop_, "db").records, ElementsAre("A 10.210.0.8"));
  EXPECT_EQ(Ask(shop_, "tasks.db").code, 3);
  shop().services[1].down = true;
  Use();
  EXPECT_EQ(Ask(shop_, "db").code, 3);
}

TEST_F(ServiceNamesTest, AnAliasOfTwoServicesGivesBothEvenIfOneHasNoAddress) {
  shop().members.push_back(
      {.address = *Ipv4::Parse("10.210.2.6"), .names = {"database"}, .service = "copy"});
  Use();
  EXPECT_THAT(Ask(shop_, "database").records, UnorderedElementsAre("A 10.210.0.8", "A 10.210.2.6"));
}

TEST_F(ServiceNamesTest, AReverseLookupGivesANameThatResolvesToTheSameAddress) {
  shop().members[2].names = {"db", "shop-db-1", "Database"};
  Use();
  EXPECT_THAT(Ask(shop_, "8.0.210.10.in-addr.arpa", 12).records,
              ElementsAre("PTR db.shop_default"));
  EXPECT_THAT(Ask(shop_, "5.2.210.10.in-addr.arpa", 12).records,
              ElementsAre("PTR shop-db-1.shop_default"));
}

TEST_F(ServiceNamesTest, AContainerNameOfTheServiceGivesItsAddressAndTasksGivesTheContainer) {
  shop().members[2].names = {"db", "shop-db-1", "postgres"};
  shop().services[1].names.emplace_back("postgres");
  Use();
  EXPECT_THAT(Ask(shop_, "postgres").records, ElementsAre("A 10.210.0.8"));
  EXPECT_THAT(Ask(shop_, "tasks.postgres").records, ElementsAre("A 10.210.2.5"));
}

TEST_F(ServiceNamesTest, TheHostItselfGetsTheAddressesOfContainers) {
  EXPECT_THAT(Ask("10.210.1.1", "db.shop_default").records, ElementsAre("A 10.210.2.5"));
}

class ManyMembersTest : public DnsDeskTest {
 protected:
  ManyMembersTest() {
    NetworkState state = ExampleState();
    for (uint32_t i = 0; i < 100; ++i) {
      state.networks["shop_default"].members.push_back(
          {.address = {state.range.base.bits + 0x300 + i},
           .names = {"many"},
           .service = "many",
           .ready = true});
    }
    desk_.Use(std::make_shared<DnsNames>(std::move(state)));
  }
};

TEST_F(ManyMembersTest, AnAnswerThatDoesNotFitIsMarkedAsCutAndWholeByTcp) {
  const DnsFacts plain = Ask(shop_, "many");
  EXPECT_TRUE(plain.cut);
  EXPECT_LE(plain.bytes, 512);
  EXPECT_GT(plain.records.size(), 20);
  const DnsFacts extended = AskPacket(shop_, DnsQuestion("many", 1, 1232));
  EXPECT_GT(extended.records.size(), plain.records.size());
  EXPECT_LE(extended.bytes, 1232);
  EXPECT_EQ(AskPacket(shop_, DnsQuestion("many", 1), DnsDesk::Transport::kTcp).records.size(), 100);
}

TEST_F(ManyMembersTest, EveryMemberComesFirstAboutAsOften) {
  std::map<std::string, int> first;
  for (int i = 0; i < 10'000; ++i) ++first[Ask(shop_, "many").records.at(0)];
  EXPECT_EQ(first.size(), 100);
  for (const auto& [address, times] : first) EXPECT_LT(times, 200) << address;
}

TEST_F(DnsDeskTest, BrokenQuestionsAreAnsweredAsSuchAndAnswersNever) {
  std::string packet = DnsQuestion("web", 1);
  EXPECT_EQ(AskPacket(shop_, packet.substr(0, packet.size() - 3)).code, 1);
  EXPECT_EQ(AskPacket(shop_, packet.substr(0, 11)).verdict, "ignore");
  packet[2] |= '\x80';
  EXPECT_EQ(AskPacket(shop_, packet).verdict, "ignore");
  packet[2] = '\x28';  // a change of a zone
  EXPECT_EQ(AskPacket(shop_, packet).code, 4);
}

}  // namespace
}  // namespace keelson::net
