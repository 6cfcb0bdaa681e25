// Each service has one address, which no other service has.
#include "cluster/schedule/addresses.h"

#include <set>

#include "tests/schedule/data_fixture.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Pair;

class AddressesTest : public testing::DataFixture {
 protected:
  static std::string Networked(const std::string& name, const std::string& image = "a",
                               const std::string& more = "") {
    return Service(name, "", R"(,"networks":{"shop_default":{"aliases":["www"]}})" + more, image);
  }
  std::optional<int64_t> NumberOf(const std::string& service, const char* app = "shop") const {
    return cluster_.view().resources().AddressOf({model::AppId(app), service});
  }
  const model::ServiceAddress& RecordOf(const std::string& service) const {
    return cluster_.view().resources().addresses().at(NumberOf(service).value());
  }
  void PutRecord(int64_t number, const char* app, const std::string& service) {
    cluster_.Put(model::ServiceAddressKey(number),
                 model::ToJson(model::ServiceAddress{
                     model::AppId(app), service, {{"shop_default", {"www"}}}}));
  }
  // Runs `web` at another number than that of its hash, as after a collision.
  void UpAtNumber(int64_t number) {
    PutRecord(number, "shop", "web");
    Up(Networked("web"));
  }
  void RestoreBackupFromBeforeTheShop() {
    cluster_.Delete(model::ServiceAddressKey(NumberOf("web").value()));
    cluster_.ForgetApp("shop");
    cluster_.Forget(model::TaskId(cluster_.view().TasksOf(model::AppId("shop"))[0]->first));
  }
};

TEST_F(AddressesTest, TheRecordIsWrittenBeforeTheFirstContainerAndListsTheNames) {
  cluster_.Up("shop", "{" + Networked("web") + "}");
  cluster_.Make(cluster_.Decide(), 1);
  EXPECT_THAT(RecordOf("web").networks, ElementsAre(Pair("shop_default", ElementsAre("www"))));
}

TEST_F(AddressesTest, TheContainerNameAndTheHostnameOfAnOnlyReplicaAreNamesOfTheAddress) {
  Up(Networked("web", "a", R"(,"container_name":"front","hostname":"shop.test")") + "," +
     Networked("db", "a", R"(,"container_name":"www","hostname":"db")"));
  EXPECT_THAT(RecordOf("web").networks.at("shop_default"),
              ElementsAre("www", "front", "shop.test"));
  EXPECT_THAT(RecordOf("db").networks.at("shop_default"), ElementsAre("www"));
}

TEST_F(AddressesTest, TheHostnameOfSeveralReplicasIsNoNameOfTheAddress) {
  Up(Networked("web", "a", R"(,"hostname":"front")") + "," +
     Networked("watch", "a", R"(,"hostname":"eye","deploy":{"mode":"global"})"));
  Edit([](model::DesiredState& desired) { desired.scale["web"] = 2; });
  EXPECT_THAT(RecordOf("web").networks.at("shop_default"), ElementsAre("www"));
  EXPECT_THAT(RecordOf("watch").networks.at("shop_default"), ElementsAre("www"));
}

TEST_F(AddressesTest, AnOrphanBringsItsHostnameBackToARestoredStore) {
  Up(Networked("web", "a", R"(,"hostname":"front")"));
  RestoreBackupFromBeforeTheShop();
  cluster_.Settle();
  EXPECT_THAT(RecordOf("web").networks.at("shop_default"), ElementsAre("www", "front"));
}

TEST_F(AddressesTest, AnAddressLastsOverUpdatesRollbacksAndTheLossOfAHost) {
  UpAtNumber(7);
  Up(Networked("web", "b"));
  cluster_.fails["other"] = cluster_.last_release() + 1;
  Up(Networked("other"));
  ASSERT_EQ(cluster_.StatusOf("shop").step, Step::kRolledBack);
  Lose(HostOf("web"));
  EXPECT_EQ(NumberOf("web"), 7);
  EXPECT_EQ(NumberOf("other"), std::nullopt);
}

TEST_F(AddressesTest, AServiceWithoutReplicasKeepsItsAddressAndIsIdle) {
  UpAtNumber(7);
  EXPECT_FALSE(RecordOf("web").idle);
  Edit([](model::DesiredState& desired) { desired.scale["web"] = 0; });
  EXPECT_EQ(NumberOf("web"), 7);
  EXPECT_TRUE(RecordOf("web").idle);
}

TEST_F(AddressesTest, DownReleasesTheAddressAndUpGetsTheSameOneAgain) {
  Up(Networked("web"));
  const auto before = NumberOf("web");
  cluster_.Down("shop");
  cluster_.Settle();
  EXPECT_THAT(cluster_.view().resources().addresses(), IsEmpty());
  Up(Networked("web") + "," + Networked("api"));
  EXPECT_EQ(NumberOf("web"), before.value());
}

TEST_F(AddressesTest, DnsRoundRobinRemovesTheAddressAndKeepsTheContainer) {
  Up(Networked("web"));
  const auto before = cluster_.IdsOf("web");
  Up(Networked("web", "a", R"(,"deploy":{"endpoint_mode":"dnsrr"})"));
  EXPECT_EQ(NumberOf("web"), std::nullopt);
  EXPECT_EQ(cluster_.IdsOf("web"), before);
}

TEST_F(AddressesTest, OneDecisionFillsTheRangeAndContinuesBeyondItWithoutADuplicate) {
  constexpr int kServices = 130;
  std::string services = Networked("s0");
  for (int i = 1; i < kServices; ++i) services += "," + Networked(absl::StrCat("s", i));
  cluster_.Up("shop", "{" + services + "}");
  cluster_.Up("blog", "{" + services + "}");
  std::set<int64_t> numbers;
  for (const schedule::Action& action : cluster_.Decide().actions) {
    if (const auto* const put = std::get_if<schedule::PutServiceAddress>(&action.change))
      numbers.insert(put->number);
  }
  EXPECT_EQ(numbers.size(), 2 * kServices);
  EXPECT_EQ(std::distance(numbers.begin(), numbers.upper_bound(schedule::kLastInRange)),
            schedule::kLastInRange);
}

TEST_F(AddressesTest, NoAddressIsTakenFromAnotherNetworkOfAHost) {
  cluster_.ChangeHost("h2", [](model::HostInfo& host) { host.occupied_subnets = {0}; });
  Up(Networked("web"));
  EXPECT_GE(NumberOf("web").value(), schedule::kFirstOverflow);
}

TEST_F(AddressesTest, ANumberWhoseRecordCannotBeReadIsNotHandedOut) {
  Up(Networked("web"));
  const int64_t usual = NumberOf("web").value();
  cluster_.Down("shop");
  cluster_.Settle();
  cluster_.PutUnreadable(model::ServiceAddressKey(usual), "{}");
  Up(Networked("web"));
  EXPECT_NE(NumberOf("web").value(), usual);
}

TEST_F(AddressesTest, AnOrphanBringsItsAddressBackToARestoredStore) {
  UpAtNumber(7);
  RestoreBackupFromBeforeTheShop();
  cluster_.Settle();
  EXPECT_EQ(NumberOf("web"), 7);
}

TEST_F(AddressesTest, AnOrphanTakesItsAddressFromAServiceThatOnlyTheBackupHas) {
  UpAtNumber(7);
  RestoreBackupFromBeforeTheShop();
  PutRecord(7, "blog", "old");
  cluster_.Up("blog", "{" + Networked("old") + "}");
  cluster_.Settle();
  EXPECT_EQ(NumberOf("web"), 7);
  EXPECT_NE(NumberOf("old", "blog").value(), 7);
}

TEST_F(AddressesTest, AnOrphanThatIsReportedLateTakesNoAddressFromARunningService) {
  UpAtNumber(7);
  RestoreBackupFromBeforeTheShop();
  const std::string late = cluster_.view().tasks().begin()->first.host;
  cluster_.Lose(late);
  PutRecord(7, "blog", "new");
  cluster_.Up("blog", "{" + Networked("new") + "}");
  cluster_.Settle();
  cluster_.Say(cluster_.view().TasksOf(model::AppId("blog"))[0]->first,
               {.phase = model::Phase::kRunning, .running = true, .container = "c"});
  cluster_.Return(late);
  cluster_.Settle();
  EXPECT_EQ(NumberOf("new", "blog"), 7);
  EXPECT_NE(NumberOf("web").value(), 7);
}

}  // namespace
}  // namespace keelson
