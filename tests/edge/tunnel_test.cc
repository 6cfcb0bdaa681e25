// What hosts and commands derive from the records of the tunnel.
#include "cluster/model/tunnel.h"

#include "absl/strings/escaping.h"
#include "cluster/agent/network/net_state.h"
#include "cluster/agent/network/tunnel_state.h"
#include "cluster/model/mirror.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

using model::TunnelMode;
using model::TunnelReport;

// h1 and h2 have public addresses, and h3 and h4 are behind different routers.
class TunnelRecordsTest : public ::testing::Test {
 protected:
  TunnelRecordsTest() {
    view_.Store({}, model::TunnelSetting{TunnelMode::kOn});
    for (int64_t number = 1; number <= 4; ++number) {
      const std::string digit = std::to_string(number);
      view_.Put(model::InfoKey("h" + digit),
                ToJson(model::HostInfo{"10.99.0." + digit, 7600, number}));
      view_.Put(model::LiveKey("h" + digit), "boot");
      view_.Store({.scope = "h" + digit},
                  TunnelReport{.public_key = absl::Base64Escape(std::string(32, digit[0])),
                               .address = "10.210." + digit + ".0",
                               .encrypts = true,
                               .peers = 3});
    }
    Change("h3", [](TunnelReport& report) { report.unreached = {"h4"}; });
  }

  template <typename Edit>
  void Change(const std::string& host, Edit edit) {
    TunnelReport report = *FindTunnelReport(view_, host);
    edit(report);
    view_.Store({.scope = host}, report);
  }

  View view_;
};

TEST_F(TunnelRecordsTest, BothHostsChooseTheSameRelayAlthoughOnlyOneReportsTheFailure) {
  EXPECT_EQ(RelayBetween(view_, "h3", "h4"), "h1");
  EXPECT_EQ(RelayBetween(view_, "h4", "h3"), "h1");
  EXPECT_EQ(RelayBetween(view_, "h2", "h3"), std::nullopt);
  EXPECT_THAT(TunnelProblemsOf(view_, "h3"), IsEmpty());
}

TEST_F(TunnelRecordsTest, ALostRelayIsReplacedAndThePairIsAProblemWithoutAny) {
  view_.Delete(model::LiveKey("h1"));
  EXPECT_EQ(RelayBetween(view_, "h3", "h4"), "h2");
  Change("h2", [](TunnelReport& report) { report.unreached = {"h4"}; });
  EXPECT_THAT(TunnelProblemsOf(view_, "h3"),
              ElementsAre(HasSubstr("no WireGuard handshake with h4")));
}

TEST_F(TunnelRecordsTest, TheTunnelStaysOnIfTheStoreLosesTheSetting) {
  view_.Delete(model::TunnelSetting::kKeys);
  EXPECT_EQ(TunnelModeOf(view_), TunnelMode::kOn);
  EXPECT_EQ(PeerAgentAddress(view_, "h3"), "10.210.3.0:7600");
  view_.Store({}, model::TunnelSetting{TunnelMode::kOff});
  EXPECT_EQ(PeerAgentAddress(view_, "h3"), "10.99.0.3:7600");
}

TEST_F(TunnelRecordsTest, ALostHostAndAnOldAgentHoldTheSwitchBack) {
  view_.Store({}, model::TunnelSetting{TunnelMode::kPreparing});
  view_.Delete(model::KeyFor<TunnelReport>({.scope = "h1"}));
  EXPECT_THAT(TunnelProblemsOf(view_, "h1"), ElementsAre(HasSubstr("may need an upgrade")));
  view_.Delete(model::LiveKey("h1"));
  EXPECT_THAT(TunnelProblemsOf(view_, "h1"), ElementsAre(HasSubstr("is lost")));
}

TEST_F(TunnelRecordsTest, AMirrorOutsideTheTunnelIsAProblem) {
  model::MirrorHost host;
  const model::Mirror record{.app = *model::AppId::Parse("shop"), .primary = "h1", .copy = "h2"};
  host.mirrors["shop"] = {.saved = {.record = record}, .primary = true};
  view_.Store({.scope = "h1"}, host);
  EXPECT_THAT(TunnelProblemsOf(view_, "h1"), ElementsAre(HasSubstr("the mirror shop")));
  host.mirrors["shop"].saved.tunneled = true;
  view_.Store({.scope = "h1"}, host);
  EXPECT_THAT(TunnelProblemsOf(view_, "h1"), IsEmpty());
}

TEST_F(TunnelRecordsTest, AWrongOrRepeatedKeyExcludesOnlyItsHost) {
  const auto own = FindTunnelReport(view_, "h1")->public_key;
  Change("h2", [](TunnelReport& report) { report.public_key = "x remove"; });
  Change("h3", [&own](TunnelReport& report) { report.public_key = own; });
  net::NetworkState state = agent::NetworkStateOf(view_, "h1", {}).value();
  agent::AddTunnel(view_, TunnelMode::kOn, {"/key", own}, state);
  EXPECT_EQ(net::ParseNetworkState(ToJson(state)).status(), absl::OkStatus());
  EXPECT_FALSE(state.hosts.at(0).tunnel || state.hosts.at(1).tunnel);
  EXPECT_TRUE(state.hosts.at(2).tunnel);
  EXPECT_THAT(TunnelProblemsOf(view_, "h1"), ElementsAre(HasSubstr("same WireGuard key as h3")));
}

}  // namespace
}  // namespace keelson::edge
