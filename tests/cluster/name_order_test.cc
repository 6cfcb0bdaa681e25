#include "cluster/agent/network/name_order.h"

#include "gmock/gmock.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The networks of a container of the application shop.
class NameOrderTest : public ::testing::Test {
 protected:
  void Join(const std::string& name, model::NetworkSpec network = {}, int64_t gw_priority = 0) {
    spec_.networks[name].gw_priority = gw_priority;
    networks_[name] = std::move(network);
    users_[name].emplace("shop");
  }
  void Share(const std::string& name) { users_[name].emplace("blog"); }

  std::vector<std::string> Order() const {
    const model::Allocation allocation{
        .slot = {{model::AppId("shop"), "web"}, 1}, .spec = spec_, .networks = networks_};
    std::vector<std::string> order(networks_.size());
    for (const auto& [name, rank] : agent::NetworkRanksOf(allocation, users_))
      order.at(static_cast<size_t>(rank)) = name;
    return order;
  }

  model::ServiceSpec spec_;
  model::NetworkSpecs networks_;
  agent::NetworkUsers users_;
};

TEST_F(NameOrderTest, TheApplicationsOwnNetworksPrecedeThoseThatItShares) {
  Join("a-external", {.external = true}, 100);
  Join("b-declared");
  Join("shop_default");
  Join("z-alone", {.internal = true});
  for (const char* const name : {"a-external", "b-declared", "shop_default"}) Share(name);
  EXPECT_THAT(Order(), ElementsAre("z-alone", "shop_default", "b-declared", "a-external"));
}

TEST_F(NameOrderTest, EqualNetworksAreInTheOrderOfDockersResolver) {
  Join("shop_a", {.internal = true});
  Join("shop_b");
  Join("shop_c");
  Join("shop_d", {.internal = true}, 1);
  EXPECT_THAT(Order(), ElementsAre("shop_d", "shop_b", "shop_c", "shop_a"));
}

TEST(RecentNamesTest, TheNameOfAServiceWithoutAnAddressOutlastsItsContainerByAMinute) {
  agent::RecentNames recent;
  const auto names_at = [&recent](absl::Duration now, std::vector<net::Member> members) {
    net::NetworkState state;
    state.networks["shop_default"].members = std::move(members);
    recent.AddTo(state, now);
    return state.networks["shop_default"].names;
  };
  EXPECT_THAT(names_at(absl::Seconds(0), {{.address = {}, .names = {"db"}, .service = "db"}}),
              IsEmpty());
  EXPECT_THAT(names_at(absl::Seconds(500), {}), ElementsAre("db"));
  EXPECT_THAT(names_at(absl::Seconds(559), {}), ElementsAre("db"));
  EXPECT_FALSE(recent.HasExpired(absl::Seconds(559)));
  EXPECT_TRUE(recent.HasExpired(absl::Seconds(560)));
  EXPECT_THAT(names_at(absl::Seconds(560), {}), IsEmpty());
}

}  // namespace
}  // namespace keelson
