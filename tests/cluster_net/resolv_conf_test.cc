#include "cluster/net/dns/resolv_conf.h"

#include <gmock/gmock.h>

namespace keelson::net {
namespace {

std::string FileOfContainer(const std::string& host, const ResolvConf& service) {
  return ToText(ContainerResolvConf(*Ipv4::Parse("10.210.1.1"), ParseResolvConf(host), service));
}

TEST(ResolvConfTest, CommentsAndInvalidAddressesNameNoServer) {
  const ResolvConf conf = ParseResolvConf(
      "# the nameserver of the office\n"
      ";nameserver 192.0.2.9\n"
      "nameserver\n"
      "nameserver dns.example\n"
      "nameserver\t192.0.2.1 # the first\r\n"
      "nameserver fe80::1%eth0");
  EXPECT_THAT(conf.nameservers, ::testing::ElementsAre("192.0.2.1", "fe80::1%eth0"));
}

TEST(ResolvConfTest, OnlyAnIpv6AddressMayHaveAZone) {
  const auto zoned = ParseNameserver("[fe80::1%eth0]:5353");
  ASSERT_TRUE(zoned);
  EXPECT_EQ(zoned->zone, "eth0");
  EXPECT_EQ(zoned->address.port(), 5353);
  EXPECT_FALSE(ParseNameserver("192.0.2.1%eth0"));
  EXPECT_FALSE(ParseNameserver("fe80::1%"));
}

TEST(ResolvConfTest, AContainerInheritsTheLastSearchListAndAllOptionsOfTheHost) {
  EXPECT_EQ(FileOfContainer("nameserver 127.0.0.53\ndomain old.test\nsearch a.test b.test\n"
                            "options edns0\noptions trust-ad\n",
                            {}),
            "nameserver 10.210.1.1\nsearch a.test b.test\noptions edns0 trust-ad ndots:0\n");
}

TEST(ResolvConfTest, TheKeysOfAServiceReplaceTheSettingsOfTheHost) {
  EXPECT_EQ(FileOfContainer("search a.test\noptions edns0\n",
                            {.search = {"own.test"}, .options = {"ndots:2"}}),
            "nameserver 10.210.1.1\nsearch own.test\noptions ndots:2\n");
}

TEST(ResolvConfTest, TheSearchDomainDotMeansNone) {
  EXPECT_EQ(FileOfContainer("search a.test\n", {.search = {"."}}),
            "nameserver 10.210.1.1\noptions ndots:0\n");
}

}  // namespace
}  // namespace keelson::net
