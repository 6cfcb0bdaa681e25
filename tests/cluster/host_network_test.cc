#include "cluster/agent/network/host_network.h"

#include "absl/strings/str_cat.h"
#include "cluster/model/keys.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/model/specs.h"

namespace keelson::agent {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class HostNetworkTest : public ::testing::Test {
 protected:
  static constexpr char kRange[] = "10.210.0.0/16";

  // Adds the live host hNUMBER, which has the subnet with that number.
  void Join(int number, model::HostInfo info = {}) {
    info.address = absl::StrCat("10.99.0.1", number);
    info.subnet = number;
    const std::string name = absl::StrCat("h", number);
    const std::string text = model::ToJson(info);
    const std::string live = "{}";
    ASSERT_TRUE(view_.Apply(model::InfoKey(name), &text, view_.revision() + 1).ok());
    ASSERT_TRUE(view_.Apply(model::LiveKey(name), &live, view_.revision() + 1).ok());
  }

  static HostNetwork With(const char* subnet) {
    return {.others = {{"tun0", *net::Subnet::Parse(subnet)}}};
  }

  std::vector<std::string> Problems(const std::string& host, const HostNetwork& network = {}) {
    state_ = NetworkStateOf(view_, host, {}).value();
    return CheckHostNetwork(network, view_, state_);
  }

  model::ClusterView view_;
  net::NetworkState state_;
};

TEST_F(HostNetworkTest, ARouteOccupiesItsDestinationAndItsGateway) {
  const HostNetwork host{
      .others = ReadRoutes("Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\n"
                           "eth0\t00000000\t0109D20A\t0003\t0\t0\t0\t00000000\t0\t0\t0   \n"
                           "tun0\t0002D20A\t00000000\t0001\t0\t0\t0\t00FEFFFF\t0\t0\t0   \n")};
  EXPECT_THAT(OccupiedSubnets(host, kRange), ElementsAre(2, 3, 9));
}

TEST_F(HostNetworkTest, ANetworkAroundTheWholeRangeOccupiesNoSubnet) {
  EXPECT_THAT(OccupiedSubnets(With("10.0.0.0/8"), kRange), IsEmpty());
}

TEST_F(HostNetworkTest, ANetworkInAnUnusedPartOfTheRangeIsNoProblem) {
  Join(1);
  Join(2);
  EXPECT_THAT(Problems("h1", With("10.210.77.0/24")), IsEmpty());
  EXPECT_EQ(state_.hosts.size(), 1u);
}

TEST_F(HostNetworkTest, ASubnetThatOverlapsAnotherNetworkIsReportedAndGetsNoRoute) {
  Join(1);
  Join(2);
  EXPECT_THAT(Problems("h1", With("10.210.2.0/25")),
              ElementsAre(HasSubstr("10.210.2.0/24 of h2 overlaps with 10.210.2.0/25 on tun0")));
  EXPECT_THAT(state_.hosts, IsEmpty());
  EXPECT_THAT(Problems("h2", With("10.210.2.0/25")), ElementsAre(HasSubstr("of h2 overlaps")));
}

TEST_F(HostNetworkTest, OnlyTheHostWithAnUncommonVxlanPortHasAProblem) {
  Join(1, {.vxlan_port = 4790});
  Join(2, {.vxlan_port = 8472});
  Join(3);  // an older agent
  EXPECT_THAT(Problems("h1"), ElementsAre(HasSubstr("--vxlan-port 4790, but h2 has 8472")));
  EXPECT_THAT(Problems("h2"), IsEmpty());
}

TEST_F(HostNetworkTest, OfTwoHostsWithDifferentRangesTheLaterOneHasAProblem) {
  Join(1, {.range = kRange});
  Join(2, {.range = "10.211.0.0/16"});
  EXPECT_THAT(Problems("h1"), IsEmpty());
  EXPECT_THAT(Problems("h2"), ElementsAre(HasSubstr("--network 10.211.0.0/16, but h1 has")));
}

TEST_F(HostNetworkTest, AnAddressThatNoDeviceHasIsAProblemOnceThereAreOtherHosts) {
  const HostNetwork moved{.address = "10.99.0.11", .has_address = false};
  Join(1);
  EXPECT_THAT(Problems("h1", moved), IsEmpty());
  Join(2);
  EXPECT_THAT(Problems("h1", moved), ElementsAre(HasSubstr("has the address 10.99.0.11")));
}

TEST_F(HostNetworkTest, TheProblemOfALostAddressNamesTheCommandsThatMoveTheMachine) {
  Join(1);
  Join(2);
  EXPECT_THAT(Problems("h2", {.address = "10.99.0.12", .has_address = false}),
              ElementsAre(HasSubstr("`kvctl node rm --force h2` and `kvctl node add h2=root@")));
}

TEST_F(HostNetworkTest, TheNameServersOfAServiceBelongToTheAddressOfItsContainer) {
  const model::AllocationId own("own"), plain("plain");
  Allocations allocations;
  allocations[own].spec = testing::Parsed<model::ServiceSpec>(R"({"image":"a","dns":["1.2.3.4"]})");
  allocations[plain].spec = testing::Parsed<model::ServiceSpec>(R"({"image":"a"})");
  AddContainerSettings(
      allocations, {{own, {.address = "10.210.1.2"}}, {plain, {.address = "10.210.1.3"}}}, state_);
  EXPECT_THAT(state_.container_dns,
              ElementsAre(net::ContainerDns{*net::Ipv4::Parse("10.210.1.2"), {"1.2.3.4"}}));
}

}  // namespace
}  // namespace keelson::agent
