#include "cluster/net/links/tunnel.h"

#include <gmock/gmock.h>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "cluster/net/firewall/firewall.h"
#include "cluster/net/links/overlay.h"
#include "tests/cluster_net/states.h"

namespace keelson::net {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string KeyOfHost(char number) { return absl::Base64Escape(std::string(32, number)); }

// The example with a third host, which encrypts.
class TunnelTest : public ::testing::Test {
 protected:
  TunnelTest() {
    state_.tunnel = {TunnelEnd{KeyOfHost('1'), 7600}, "/key", true};
    state_.hosts.push_back({"h3", *Ipv4::Parse("192.168.1.10"), *Subnet::Parse("10.210.3.0/24")});
    state_.hosts[0].tunnel = {KeyOfHost('2'), 7600};
    state_.hosts[1].tunnel = {KeyOfHost('3'), 7700};
  }

  // The device had its last handshakes in second 1000, and has learned the NAT of h3.
  std::string ChangesAt(int64_t second) const {
    const std::string dump =
        absl::StrCat("private\t", KeyOfHost('1'), "\t7600\toff\n", KeyOfHost('2'),
                     "\t(none)\t10.99.0.12:7600\t10.210.2.0/24\t1000\t1\t1\t25\n", KeyOfHost('3'),
                     "\t(none)\t192.0.2.7:41000\t10.210.3.0/24\t1000\t1\t1\t25\n");
    const auto words =
        WireGuardChanges(state_, ParseTunnelDevice(dump), absl::FromUnixSeconds(second));
    return absl::StrReplaceAll(absl::StrJoin(words, " "),
                               {{KeyOfHost('2'), "H2"}, {KeyOfHost('3'), "H3"}});
  }

  NetworkState state_ = ExampleState();
};

TEST_F(TunnelTest, WgReadsThePrivateKeyFromItsInput) {
  state_.tunnel->own->public_key = KeyOfHost('4');
  EXPECT_EQ(ChangesAt(1000), "private-key /dev/stdin");
}

TEST_F(TunnelTest, TheEndpointOfANatStaysForAsLongAsTheSessionLasts) {
  EXPECT_EQ(ChangesAt(1179), "");
  EXPECT_EQ(ChangesAt(1180), "peer H3 endpoint 192.168.1.10:7700 persistent-keepalive 25");
}

TEST_F(TunnelTest, ARelayGetsTheSubnetOfTheHostBehindIt) {
  state_.hosts[1].relay = "h2";
  EXPECT_EQ(ChangesAt(1000),
            "peer H2 allowed-ips 10.210.2.0/24,10.210.3.0/24 peer H3 allowed-ips ");
}

TEST_F(TunnelTest, ARemovedHostIsNoLongerAPeer) {
  state_.hosts.pop_back();
  EXPECT_EQ(ChangesAt(1000), "peer H3 remove");
}

TEST_F(TunnelTest, ARelayedRouteFitsTheSmallestOfThreeLinksAfterItsPadding) {
  state_.hosts[0].mtu = 1350;
  state_.hosts[1].relay = "h2";
  EXPECT_THAT(TunnelLinkChanges(state_, Interfaces(), ""),
              HasSubstr("route replace 10.210.3.0/24 dev keelson-wg mtu lock 1328\n"));
}

TEST_F(TunnelTest, APreparedDeviceHasNoRoutes) {
  state_.tunnel->encrypts = false;
  EXPECT_EQ(TunnelLinkChanges(state_, Interfaces(), R"([] [{"dst":"10.210.2.0/24"}])"),
            "link set keelson-wg mtu 1440 up\naddress add 10.210.1.0/32 dev keelson-wg\n"
            "route del 10.210.2.0/24 dev keelson-wg\n");
}

TEST_F(TunnelTest, VxlanDropsTheRestOfTheRangeAndAcceptsOnlyHostsThatStillSwitch) {
  state_.hosts[1].is_switching = true;
  const OverlayBatch batch = OverlayChanges(state_, Interfaces(), "", "");
  EXPECT_THAT(batch.ip, HasSubstr("route replace 10.210.0.0/16 dev keelson-vx\n"));
  EXPECT_THAT(batch.bridge, IsEmpty());
  EXPECT_THAT(PlanFirewall(state_, Interfaces()).sets["ip keelson peers"],
              ElementsAre(state_.hosts[1].address));
}

// A new frame replaces the whole firewall, which loses packets.
TEST_F(TunnelTest, TheSwitchKeepsTheFrameOfTheFirewall) {
  EXPECT_EQ(PlanFirewall(state_, Interfaces()).frame,
            PlanFirewall(ExampleState(), Interfaces()).frame);
}

TEST_F(TunnelTest, TheStateSurvivesItsJsonUnlessAKeyIsAnotherText) {
  state_.hosts[1].relay = "h2";
  state_.hosts[1].is_switching = true;
  EXPECT_TRUE(ParseNetworkState(ToJson(state_)).value() == state_);
  state_.hosts[0].tunnel->public_key = "remove";
  EXPECT_THAT(std::string(ParseNetworkState(ToJson(state_)).status().message()),
              HasSubstr("hosts[0].tunnel.public_key"));
}

}  // namespace
}  // namespace keelson::net
