#include "cluster/net/data_plane.h"

#include <gmock/gmock.h>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cluster/net/commands.h"
#include "cluster/net/firewall/firewall.h"
#include "cluster/net/links/overlay.h"
#include "tests/client/golden.h"
#include "tests/cluster_net/states.h"

namespace keelson::net {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr char kGolden[] = "tests/cluster_net/golden/";

// What `ip -json` prints of a device that is as it should be; with routes to `subnet`.
std::string KernelAnswers(const std::string& subnet, const std::string& neighbour) {
  return R"([{"ifname":"keelson-vx","flags":["BROADCAST","UP","LOWER_UP"],"mtu":1450,)"
         R"("address":"02:4b:0a:d2:01:00","linkinfo":{"info_kind":"vxlan","info_data":)"
         R"({"id":1205,"local":"10.99.0.11","port":8472,"learning":false}},"addr_info":)"
         R"([{"family":"inet","local":"10.210.1.0","prefixlen":32}]}])"
         "\n"
         R"([{"dst":")" +
         subnet + R"(","gateway":")" + neighbour +
         R"(","flags":["onlink"]}])"
         "\n"
         R"([{"dst":")" +
         neighbour + R"(","lladdr":"02:4b:0a:d2:02:00","state":["PERMANENT"]}])";
}

constexpr char kFdb[] =
    R"([{"mac":"02:4b:0a:d2:02:00","dst":"10.99.0.12","flags":["self"],"state":"permanent"}])";

// Remembers what is run. Lists back what nft was given.
class FakeKernel final : public Commands, public FlowTable, public KernelTables {
 public:
  absl::StatusOr<std::string> Run(const std::vector<std::string>& words,
                                  std::string_view input) override {
    const std::string command = absl::StrJoin(words, " ");
    ran.push_back(command + "\n" + std::string(input));
    if (command == broken) return absl::FailedPreconditionError(command + ": no");
    if (command == "nft -f -") Write(input);
    if (command == "nft -f -" && races-- > 0) Write("");
    if (command == "nft -s -a list table ip keelson") return rules;
    if (command == "ip -json -details -batch -") return ip;
    if (command == "bridge -json fdb show dev keelson-vx") return std::string(kFdb);
    if (command == "iptables -w 5 -t filter -S") return chain;
    return std::string();
  }

  absl::Status DeleteIf(const std::function<bool(const Flow&)>& is_stale) override {
    std::erase_if(flows, is_stale);
    return absl::OkStatus();
  }

  std::optional<int> TakeTransactionCount() override {
    const int count = std::exchange(transactions, 0);
    return loses_events ? std::nullopt : std::optional(count);
  }

  absl::Status AddClientSourceRule() override {
    ++transactions;
    return absl::OkStatus();
  }

  absl::StatusOr<OwnedFd> CreateFlushGuard(const Subnet&) override { return OwnedFd(); }
  absl::Status RestoreForwarding() override { return absl::OkStatus(); }

  void Write(std::string_view text) {
    rules = text;
    ++transactions;
  }

  int transactions = 0;
  int races = 0;  // Another program flushes the rules after so many of our transactions.
  bool loses_events = false;
  std::vector<Flow> flows;
  std::vector<std::string> ran;
  std::string broken;
  std::string rules;
  std::string ip = KernelAnswers("10.210.2.0/24", "10.210.2.0");
  std::string chain =
      "-N DOCKER-USER\n"
      "-A FORWARD -j DOCKER-USER\n"
      "-A FORWARD -i keelson0 -o keelson0 -j ACCEPT\n"
      "-A DOCKER-USER -i keelson-vx -o keelson0 -m comment --comment keelson -j ACCEPT\n"
      "-A DOCKER-USER -i keelson0 -o keelson-vx -m comment --comment keelson -j ACCEPT\n"
      "-A DOCKER-USER -i keelson0 -o docker0 -m conntrack --ctstate DNAT ! --ctorigdst 127.0.0.0/8"
      " -m comment --comment keelson -j ACCEPT\n"
      "-A DOCKER-USER -i docker0 -o keelson0 -m conntrack --ctstate RELATED,ESTABLISHED"
      " -m comment --comment keelson -j ACCEPT\n"
      "-A DOCKER-USER -i keelson0 -o br-+ -m conntrack --ctstate DNAT ! --ctorigdst 127.0.0.0/8"
      " -m comment --comment keelson -j ACCEPT\n"
      "-A DOCKER-USER -i br-+ -o keelson0 -m conntrack --ctstate RELATED,ESTABLISHED"
      " -m comment --comment keelson -j ACCEPT\n"
      "-A DOCKER-USER -j RETURN\n";
};

TEST(OverlayTest, MakesEverythingWhereThereIsNothing) {
  const OverlayBatch batch = OverlayChanges(ExampleState(), Interfaces(), "", "");
  testing::ExpectGolden(std::string(kGolden) + "overlay.txt", batch.ip + batch.bridge);
}

TEST(OverlayTest, LeavesAloneWhatIsRight) {
  const OverlayBatch batch = OverlayChanges(ExampleState(), Interfaces(),
                                            KernelAnswers("10.210.2.0/24", "10.210.2.0"), kFdb);
  EXPECT_EQ(batch.ip + batch.bridge, "");
}

TEST(OverlayTest, TheRouteToAHostWithASmallerLinkSaysWhatFits) {
  NetworkState state = ExampleState();
  state.hosts[0].mtu = 1350;
  const std::string answers = KernelAnswers("10.210.2.0/24", "10.210.2.0");
  EXPECT_EQ(OverlayChanges(state, Interfaces(), answers, kFdb).ip,
            "route replace 10.210.2.0/24 via 10.210.2.0 dev keelson-vx onlink mtu lock 1350\n");
  const std::string sized = absl::StrReplaceAll(
      answers, {{R"("flags":["onlink"])", R"("flags":["onlink"],"metrics":[{"mtu":1350}])"}});
  EXPECT_EQ(OverlayChanges(state, Interfaces(), sized, kFdb).ip, "");
}

TEST(OverlayTest, RemovesTheEntriesOfAHostThatIsGone) {
  NetworkState state = ExampleState();
  state.hosts.clear();
  const OverlayBatch batch =
      OverlayChanges(state, Interfaces(), KernelAnswers("10.210.2.0/24", "10.210.2.0"), kFdb);
  EXPECT_EQ(batch.ip + batch.bridge,
            "route del 10.210.2.0/24 dev keelson-vx\n"
            "neighbour del 10.210.2.0 dev keelson-vx\n"
            "fdb del 02:4b:0a:d2:02:00 dev keelson-vx dst 10.99.0.12 self\n");
}

TEST(OverlayTest, MakesTheDeviceAnewAfterTheHostMoved) {
  NetworkState state = ExampleState();
  state.address = *Ipv4::Parse("10.99.0.77");
  const OverlayBatch batch =
      OverlayChanges(state, Interfaces(), KernelAnswers("10.210.2.0/24", "10.210.2.0"), kFdb);
  EXPECT_THAT(batch.ip, HasSubstr("link del keelson-vx\nlink add keelson-vx"));
  EXPECT_THAT(batch.ip, HasSubstr("route replace 10.210.2.0/24"));
  EXPECT_THAT(batch.bridge, HasSubstr("fdb replace"));
}

TEST(FirewallTest, RulesAreThoseOfTheGoldenFile) {
  testing::ExpectGolden(std::string(kGolden) + "firewall.nft",
                        WholeFirewall(PlanFirewall(ExampleState(), Interfaces())));
}

TEST(FirewallTest, AChangeTouchesOnlyWhatDiffers) {
  NetworkState state = ExampleState();
  const FirewallPlan before = PlanFirewall(state, Interfaces());
  EXPECT_EQ(FirewallChange(before, before), "");
  // shop-web-1 is replaced by another container, here; the blog is gone.
  state.networks["shop_default"].members[0].address = *Ipv4::Parse("10.210.1.11");
  state.networks.erase("blog_default");
  state.local = {*Ipv4::Parse("10.210.1.10"), *Ipv4::Parse("10.210.1.11"),
                 *Ipv4::Parse("10.210.1.30")};
  testing::ExpectGolden(std::string(kGolden) + "firewall_change.nft",
                        FirewallChange(before, PlanFirewall(state, Interfaces())));
}

TEST(FirewallTest, NamesOfNetworksAreSafeForNft) {
  NetworkState state = ExampleState();
  state.networks["a b;\n}"].members.push_back({.address = *Ipv4::Parse("10.210.1.9")});
  EXPECT_THAT(FirewallChange({}, PlanFirewall(state, Interfaces())),
              HasSubstr("@net_a/20b/3b/0a/7d accept\n"));
}

TEST(DataPlaneTest, ChangesNothingThatIsRight) {
  FakeKernel kernel;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  EXPECT_THAT(plane.Reconcile(ExampleState()), IsEmpty());
  kernel.ran.clear();
  EXPECT_THAT(plane.Reconcile(ExampleState()), IsEmpty());
  EXPECT_THAT(kernel.ran, Not(Contains(HasSubstr("nft -f"))));
  EXPECT_THAT(kernel.ran, Not(Contains(HasSubstr("-force"))));
  EXPECT_THAT(kernel.ran, Not(Contains(HasSubstr("-I"))));
}

TEST(DataPlaneTest, AChangeOfAContainerReadsNothingThatGrowsWithTheCluster) {
  FakeKernel kernel;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  NetworkState state = ExampleState();
  plane.Reconcile(state);
  kernel.ran.clear();
  state.networks["shop_default"].members.push_back({.address = *Ipv4::Parse("10.210.2.99")});
  EXPECT_THAT(plane.Reconcile(state), IsEmpty());
  EXPECT_EQ(kernel.rules, "add element bridge keelson net_shop_default { 10.210.2.99 }\n");
  for (const char* const listing : {"list table ", "fdb show", "-batch"})
    EXPECT_THAT(kernel.ran, Not(Contains(HasSubstr(listing))));
}

TEST(DataPlaneTest, AnInspectionRestoresALostRoute) {
  FakeKernel kernel;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  plane.Reconcile(ExampleState());
  kernel.ip.clear();
  plane.RequestInspection();
  plane.Reconcile(ExampleState());
  EXPECT_THAT(kernel.ran, Contains(HasSubstr("route replace 10.210.2.0/24")));
}

TEST(DataPlaneTest, WithoutEventsAListingTellsDamagedRulesFromIntactOnes) {
  FakeKernel kernel;
  kernel.loses_events = true;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  plane.Reconcile(ExampleState());
  kernel.ran.clear();
  plane.Reconcile(ExampleState());
  EXPECT_THAT(kernel.ran, Not(Contains(HasSubstr("nft -f"))));
  kernel.Write("");
  plane.Reconcile(ExampleState());
  EXPECT_THAT(kernel.rules, HasSubstr("add table ip keelson"));
}

TEST(DataPlaneTest, RulesThatAreFlushedDuringATransactionAreWrittenAgain) {
  FakeKernel kernel;
  kernel.races = 1;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  EXPECT_THAT(plane.Reconcile(ExampleState()), IsEmpty());
  EXPECT_THAT(kernel.rules, HasSubstr("add table ip keelson"));
}

TEST(DataPlaneTest, AProgramThatKeepsChangingTheRulesIsReported) {
  FakeKernel kernel;
  kernel.races = 100;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  EXPECT_THAT(plane.Reconcile(ExampleState()), ElementsAre(HasSubstr("another program")));
}

TEST(StateParserTest, EveryStateIsParsedAsIfItWereTheFirst) {
  StateParser parser;
  NetworkState state = ExampleState();
  const auto expect_same = [&] { EXPECT_EQ(parser.Parse(ToJson(state)).value(), state); };
  expect_same();
  state.local.pop_back();
  expect_same();
  state.hosts.push_back({"h9", *Ipv4::Parse("10.99.0.19"), *Subnet::Parse("10.210.9.0/24")});
  expect_same();
  state.registry["hosts"].push_back({.target = {state.address, 80}});
  expect_same();
  state.hosts.clear();
  expect_same();
}

TEST(DataPlaneTest, PutsRulesBackThatSomebodyRemoved) {
  FakeKernel kernel;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  plane.Reconcile(ExampleState());
  const std::string whole = kernel.rules;
  kernel.Write("");
  kernel.chain = "-N DOCKER-USER\n-A DOCKER-USER -j RETURN\n";
  kernel.ran.clear();
  plane.Reconcile(ExampleState());
  EXPECT_EQ(kernel.rules, whole);
  EXPECT_THAT(kernel.ran, Contains(HasSubstr("-I DOCKER-USER -i keelson-vx -o keelson0 -m comment "
                                             "--comment keelson -j ACCEPT\n")));
}

TEST(DataPlaneTest, DeletesFlowsThatBeganWhileTheRulesWereMissing) {
  const Ipv4 service = *Ipv4::Parse("10.210.0.7");
  NetworkState state = ExampleState();
  state.networks["shop_default"].services.push_back({service, {"web"}});
  FakeKernel kernel;
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  plane.Reconcile(state);
  kernel.Write("");
  kernel.flows.push_back({.requested = service, .reached = service});
  plane.Reconcile(state);
  EXPECT_THAT(kernel.flows, IsEmpty());
}

TEST(DataPlaneTest, AFailureDoesNotKeepTheRestFromBeingMended) {
  FakeKernel kernel;
  kernel.broken = "nft -f -";
  kernel.ip.clear();
  DataPlane plane(kernel, kernel, kernel, Interfaces());
  EXPECT_THAT(plane.Reconcile(ExampleState()), ElementsAre("nft -f -: no"));
  EXPECT_THAT(kernel.ran, Contains(HasSubstr("link add keelson-vx")));
}

std::string DnsInputRule(const std::string& action, const std::string& protocol, int port) {
  return action + " INPUT -s 10.210.1.0/24 -d 10.210.1.1/32 -i keelson0 -p " + protocol + " -m " +
         protocol + " --dport " + std::to_string(port) +
         " -m comment --comment keelson -j ACCEPT\n";
}

TEST(DataPlaneTest, AHostThatDropsInputAcceptsTheQueriesOfItsContainers) {
  FakeKernel kernel;
  kernel.chain += "-P INPUT DROP\n";
  DataPlane(kernel, kernel, kernel, Interfaces()).Reconcile(ExampleState());
  EXPECT_THAT(kernel.ran,
              Contains(HasSubstr(DnsInputRule("-I", "udp", 53) + DnsInputRule("-I", "tcp", 53))));
}

TEST(DataPlaneTest, OnlyTheRuleForAFormerDnsPortIsReplaced) {
  FakeKernel kernel;
  kernel.chain += DnsInputRule("-A", "udp", 53) + DnsInputRule("-A", "tcp", 5353);
  DataPlane(kernel, kernel, kernel, Interfaces(), 5353).Reconcile(ExampleState());
  EXPECT_THAT(kernel.ran, Contains(HasSubstr(DnsInputRule("-D", "udp", 53) +
                                             DnsInputRule("-I", "udp", 5353) + "COMMIT")));
}

TEST(DataPlaneTest, TheRemovalDeletesTheDnsRules) {
  FakeKernel kernel;
  kernel.chain += DnsInputRule("-A", "udp", 53);
  DataPlane(kernel, kernel, kernel, Interfaces()).Remove();
  EXPECT_THAT(kernel.ran, Contains(HasSubstr(DnsInputRule("-D", "udp", 53))));
}

}  // namespace
}  // namespace keelson::net
