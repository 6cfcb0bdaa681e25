#include "cluster/net/ports/client_address.h"

#include <gtest/gtest.h>

#include "tests/cluster_net/states.h"

namespace keelson::net {
namespace {

class ClientAddressTest : public ::testing::Test {
 protected:
  std::string Shown(const std::string& client) const {
    const auto shown =
        ClientAddresses(ExampleState()).ShownFor(*SocketAddress::Of(client, 1), port_);
    return shown ? shown->Text() : "the host";
  }

  PublishedPort port_ = ExampleState().ports.at(0);
};

TEST_F(ClientAddressTest, AnIPv4ClientKeepsItsAddress) {
  EXPECT_EQ(Shown("198.51.100.7"), "198.51.100.7");
  EXPECT_EQ(Shown("::ffff:198.51.100.7"), "198.51.100.7");
  EXPECT_EQ(Shown("10.210.77.1"), "10.210.77.1") << "no host has this part of the range";
}

TEST_F(ClientAddressTest, TheHostItselfAndContainersAppearAsTheHost) {
  port_.engine_subnets = {*Subnet::Parse("172.28.0.0/16")};
  for (const char* const client : {"127.0.0.1", "::1", "10.210.1.9", "10.210.2.5", "172.28.0.3"})
    EXPECT_EQ(Shown(client), "the host") << client;
}

TEST_F(ClientAddressTest, AServerOfTheProxyProtocolKeepsSeeingItsProxy) {
  port_.proxy_protocol = true;
  EXPECT_EQ(Shown("198.51.100.7"), "the host");
}

TEST_F(ClientAddressTest, TheSubstituteOfAnIPv6ClientDependsOnItsNetwork) {
  for (const char* const client : {"2001:db8::7", "fd00::7", "0.0.0.0"})
    EXPECT_TRUE(kSubstituteBlock.Contains(*Ipv4::Parse(Shown(client)))) << client;
  EXPECT_EQ(Shown("2001:db8::7"), Shown("2001:db8::8"));
  EXPECT_NE(Shown("2001:db8::7"), Shown("2001:db8:0:1::7"));
}

}  // namespace
}  // namespace keelson::net
