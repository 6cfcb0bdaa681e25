#include "cluster/net/ports/targets.h"

#include <gtest/gtest.h>

#include <map>

#include "cluster/net/ports/proxy_header.h"

namespace keelson::net {
namespace {

const TargetAddress kA{{0x0a000001}, 80}, kB{{0x0a000002}, 80}, kC{{0x0a000003}, 80};

TEST(TargetListTest, TheNextConnectionGoesWhereTheFewestAre) {
  TargetList targets;
  targets.Set({kA, kB});
  const TargetUse first = targets.Choose({}, 0);
  const TargetUse second = targets.Choose({}, 0);
  EXPECT_NE(first.get(), second.get());
  TargetUse third = targets.Choose({}, 0);
  const Target* const fuller = third.get();
  EXPECT_NE(targets.Choose({}, 0).get(), fuller);
}

TEST(TargetListTest, EqualTargetsTakeTurns) {
  TargetList targets;
  targets.Set({kA, kB, kC});
  std::map<const Target*, int> times;
  for (int i = 0; i < 30; ++i) ++times[targets.Choose({}, 0).get()];
  for (const auto& [target, count] : times) EXPECT_EQ(count, 10);
}

TEST(TargetListTest, ATargetThatFailedIsLeftAloneForAWhile) {
  TargetList targets;
  targets.Set({kA, kB});
  TargetUse bad = targets.Choose({}, 0);
  bad.Failed(0);
  const Target* const avoided = bad.get();
  bad = TargetUse();
  for (int i = 0; i < 10; ++i) EXPECT_NE(targets.Choose({}, 4999).get(), avoided);
  int again = 0;
  for (int i = 0; i < 10; ++i) again += targets.Choose({}, 5000).get() == avoided ? 1 : 0;
  EXPECT_EQ(again, 1) << "one connection finds out, not all";
}

TEST(TargetListTest, TheOnlyTargetIsTriedAlthoughItFailed) {
  TargetList targets;
  targets.Set({kA});
  TargetUse use = targets.Choose({}, 0);
  use.Failed(0);
  EXPECT_TRUE(targets.Choose({}, 1));
  EXPECT_FALSE(targets.Choose({use.get()}, 1));
}

TEST(TargetListTest, TargetsThatStayKeepTheirCounts) {
  TargetList targets;
  targets.Set({kA});
  const TargetUse use = targets.Choose({}, 0);
  targets.Set({kB, kA});
  EXPECT_EQ((*targets.Choose({}, 0)).address, kB);
}

TEST(ProxyHeaderTest, NamesClientAndServerAsTheProtocolSays) {
  const std::string header = ProxyHeader(Protocol::kTcp, *SocketAddress::Of("192.0.2.7", 4660),
                                         *SocketAddress::Of("::ffff:192.0.2.1", 80));
  EXPECT_EQ(header, std::string("\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"
                                "\xc0\0\x02\x07\xc0\0\x02\x01\x12\x34\0\x50",
                                28));
  EXPECT_EQ(ProxyHeader(Protocol::kUdp, *SocketAddress::Of("2001:db8::1", 1),
                        *SocketAddress::Of("2001:db8::2", 2))
                .size(),
            52);
}

}  // namespace
}  // namespace keelson::net
