#include "cluster/ingress/entries.h"

#include "absl/strings/str_join.h"
#include "cluster/drivers/dns/cloudflare.h"
#include "cluster/drivers/dns/programs.h"
#include "cluster/model/public_address.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

class EntriesTest : public ::testing::Test {
 protected:
  using Method = model::EntryAddress::Method;
  static constexpr char kEntry[] = "entry";

  EntriesTest() {
    for (const std::string number : {"1", "2", "3"}) {
      view_.Put(model::InfoKey("h" + number),
                ToJson(model::HostInfo{.address = "10.0.0." + number,
                                       .features = {{model::kDnsFeature, {}}}}));
      view_.Put(model::LiveKey("h" + number), "{}");
    }
  }

  // Returns the addresses to which the entry leads after the decision.
  std::string Decide(model::Millis now = 0) {
    for (const auto& [name, assignment] : ingress::DecideEntries(view_, now)) {
      assignment ? view_.Store({name}, *assignment)
                 : view_.Delete(model::KeyFor<model::EntryAssignment>({name}));
    }
    EXPECT_THAT(ingress::DecideEntries(view_, now), IsEmpty());
    const auto* const stored = view_.records().Find<model::EntryAssignment>({kEntry});
    if (stored == nullptr) return "none";
    return absl::StrJoin(stored->hosts, " ",
                         [](std::string* out, const auto& one) { *out += one.second; });
  }
  std::string Problem() const {
    return ProblemOfEntry(view_, kEntry).value_or(model::RouteProblem()).message;
  }

  View view_;
};

TEST_F(EntriesTest, ANameFollowsTheLiveHostsAndIsNeverEmpty) {
  view_.Store({kEntry}, model::EntryAddress());
  EXPECT_EQ(Decide(), "10.0.0.1 10.0.0.2 10.0.0.3");
  view_.Delete(model::LiveKey("h1"));
  EXPECT_EQ(Decide(), "10.0.0.2 10.0.0.3");
  view_.Delete(model::LiveKey("h2"));
  view_.Delete(model::LiveKey("h3"));
  EXPECT_EQ(Decide(), "10.0.0.2 10.0.0.3");
  view_.Delete(model::KeyFor<model::EntryAddress>({kEntry}));
  EXPECT_EQ(Decide(), "none");
}

TEST_F(EntriesTest, AnAddressThatNoHostCanHoldNamesTheCause) {
  view_.Store({kEntry}, model::EntryAddress{.method = Method::kArp});
  for (const char* const host : {"h1", "h2", "h3"})
    view_.Store({.scope = host}, model::EntryReport{.errors = {{kEntry, "it is in use"}}});
  EXPECT_EQ(Decide(), "none");
  EXPECT_THAT(Problem(), HasSubstr("it is in use"));
}

TEST_F(EntriesTest, AHostWithAnOlderAgentGetsNoAddress) {
  view_.Put(model::InfoKey("h1"), ToJson(model::HostInfo{.address = "10.0.0.1"}));
  view_.Store({kEntry}, model::EntryAddress());
  EXPECT_EQ(Decide(), "10.0.0.2 10.0.0.3");
}

TEST_F(EntriesTest, AFailingProxyLeavesTheNameUnlessAllFail) {
  view_.Store({kEntry}, model::EntryAddress());
  Decide();
  view_.Store({"a.example"}, model::Route{model::AppId("shop"), "web", {"a.example", "", 80}});
  const model::IngressReport failed{.error = "port 80 is in use", .error_since = 0};
  view_.Store({.scope = "h2"}, failed);
  EXPECT_EQ(Decide(1000), "10.0.0.1 10.0.0.2 10.0.0.3");
  EXPECT_EQ(Decide(9000), "10.0.0.1 10.0.0.3");
  view_.Store({.scope = "h1"}, failed);
  view_.Store({.scope = "h3"}, failed);
  EXPECT_EQ(Decide(9000), "10.0.0.1 10.0.0.2 10.0.0.3");
}

TEST_F(EntriesTest, ANameGetsNoPrivateAddressBesidePublicOnes) {
  view_.Put(model::SettingsKey("h2"),
            ToJson(model::HostSettings{.labels = {{model::kPublicAddressLabel, "192.0.2.2"}}}));
  view_.Store({kEntry}, model::EntryAddress());
  EXPECT_EQ(Decide(), "192.0.2.2");
  view_.Store({kEntry}, model::EntryAddress{.hosts = {"h3"}});
  EXPECT_EQ(Decide(), "10.0.0.3");
}

TEST_F(EntriesTest, AnAddressMovesOnlyIfItMust) {
  view_.Store({kEntry}, model::EntryAddress{Method::kArp});
  EXPECT_EQ(Decide(), "10.0.0.1");
  view_.Delete(model::LiveKey("h1"));
  EXPECT_EQ(Decide(), "10.0.0.2");
  view_.Put(model::LiveKey("h1"), "{}");
  EXPECT_EQ(Decide(), "10.0.0.2");
  view_.Put(model::SettingsKey("h2"),
            ToJson(model::HostSettings{.availability = model::Availability::kDrained}));
  view_.Store({.scope = "h1"}, model::EntryReport{.errors = {{kEntry, "another network"}}});
  EXPECT_EQ(Decide(), "10.0.0.3");
  view_.Store({kEntry}, model::EntryAddress{.method = Method::kArp, .hosts = {"h1"}});
  EXPECT_EQ(Decide(), "10.0.0.3");
  EXPECT_THAT(Problem(), HasSubstr("still leads to h3"));
}

TEST_F(EntriesTest, AnAddressWorksOnceTheProviderAndItsHostHaveIt) {
  view_.Store({kEntry}, model::EntryAddress{Method::kCommand, "true"});
  Decide();
  EXPECT_EQ(Problem(), "the provider is being called");
  view_.Store({kEntry}, model::EntryAssignment{{{"h1", "10.0.0.1"}}, true});
  EXPECT_EQ(Problem(), "h1 has not taken it yet");
  view_.Store({.scope = "h1"}, model::EntryReport{{kEntry}});
  EXPECT_EQ(Problem(), "");
  view_.Store({kEntry}, model::EntryAddress{Method::kCommand, "another"});
  Decide();
  EXPECT_EQ(Problem(), "the provider is being called");
}

TEST(TenureTest, WithoutTheStoreAHolderYieldsOnlyToASuccessor) {
  using ingress::ShouldHold;
  EXPECT_TRUE(ShouldHold({.holds = true}));
  EXPECT_TRUE(ShouldHold({.holds = true, .assigned = true}));
  EXPECT_FALSE(ShouldHold({.holds = true, .assigned = true, .hears_rival = true}));
  EXPECT_FALSE(ShouldHold({.holds = true, .assigned = false}));
  EXPECT_FALSE(ShouldHold({.assigned = true}));
  EXPECT_TRUE(ShouldHold({.assigned = true, .has_lease = true, .hears_rival = true}));
  EXPECT_FALSE(
      ShouldHold({.assigned = true, .has_lease = true, .hears_rival = true, .has_yielded = true}));
}

TEST(CloudflareTest, ANewAddressIsAddedBeforeAnOldOneIsDeletedAndStaysProxied) {
  std::vector<std::string> changes;
  const auto fetch = [&changes](const web::Request& request) -> absl::StatusOr<web::Response> {
    if (request.url == "/zones?name=a.example")
      return web::Response{.status = 200, .body = R"({"success":true,"result":[{"id":"z"}]})"};
    if (request.body || request.method) changes.push_back(request.body.value_or(request.url));
    return web::Response{.status = 200, .body = R"({"success":true,"result":[
        {"id":"old","content":"192.0.2.1","proxied":true},{"id":"kept","content":"192.0.2.2"}]})"};
  };
  EXPECT_EQ(dns::CloudflareZone("a.example", "", "token", fetch)
                ->SetAddresses("a.example", {"192.0.2.2", "192.0.2.3"}),
            absl::OkStatus());
  EXPECT_THAT(changes, ElementsAre(HasSubstr(R"("192.0.2.3","ttl":1,"proxied":true)"),
                                   "/zones/z/dns_records/old"));
}

TEST(UsersCommandTest, ItsErrorDoesNotShowTheSecret) {
  const auto zone = dns::CommandZone(
      "a.example", "read key; echo $KEELSON_ACTION $KEELSON_VALUES with $key >&2; false", "hidden");
  EXPECT_EQ(zone->SetAddresses("a.example", {"192.0.2.1", "192.0.2.2"}).message(),
            "the command fails: set 192.0.2.1 192.0.2.2 with ...");
}

}  // namespace
}  // namespace keelson::edge
