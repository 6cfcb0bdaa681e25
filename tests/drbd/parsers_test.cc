#include "cluster/drivers/drbd/mounts.h"
#include "cluster/drivers/drbd/status.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/drbd/verbs.h"

namespace keelson::drbd {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::IsSupersetOf;

constexpr char kProcDrbd[] = R"(version: 8.4.11 (api:1/proto:86-101)

100: cs:Unconfigured

1000: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----
    ns:0 nr:8 dw:8 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4096
    [=>..................] sync'ed: 12.5% (4096/65536)K
1001: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown   s-----
    ns:0 nr:0 dw:0 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:1 ep:1 wo:f oos:0
1002: cs:Connected ro:Primary)";

TEST(DrbdStatus, ASyncTargetReportsWhatItLacks) {
  const mirror::DeviceState state = ParseStatus(kProcDrbd, 1000).value();
  EXPECT_THAT(FactsOf(state), IsSupersetOf({"up", "syncing", "secondary", "peer-primary", "running",
                                            "disk=inconsistent", "peer=up-to-date"}));
  EXPECT_EQ(state.out_of_sync_bytes, 4 << 20);
}

TEST(DrbdStatus, AStandAloneDeviceHasItsFlagsButNoProtocol) {
  EXPECT_THAT(FactsOf(ParseStatus(kProcDrbd, 1001).value()),
              IsSupersetOf({"stand-alone", "primary", "suspended", "peer=unknown"}));
}

TEST(DrbdStatus, UnlistedAndUnconfiguredDevicesAreDown) {
  EXPECT_FALSE(ParseStatus(kProcDrbd, 1).value().up);
  EXPECT_FALSE(ParseStatus(kProcDrbd, 100).value().up);
}

TEST(DrbdStatus, AnIncompleteEntryIsAnError) { EXPECT_FALSE(ParseStatus(kProcDrbd, 1002).ok()); }

TEST(DrbdStatus, TheLocalEndpointComesFirst) {
  EXPECT_THAT(ParseEndpoints("_remote_host {\n address\t\tipv4 10.0.0.2:7;\n }\n"
                             "_this_host {\n address\t\tipv4 10.0.0.1:7;\n }"),
              ElementsAre("ipv4:10.0.0.1:7", "ipv4:10.0.0.2:7"));
  EXPECT_THAT(ParseEndpoints("_this_host {\n volume 0 {\n device minor 1000;"), IsEmpty());
}

TEST(DrbdMounts, OnlyTheMountsOfTheDeviceAreReturned) {
  const auto mounts = ParseMounts(
      "30 1 147:1000 / /a rw - ext4 /dev/drbd1000 rw\n"
      "31 1 147:100 /db /my\\040data rw - ext4 /dev/drbd100 rw\n",
      100);
  ASSERT_EQ(mounts.size(), 1U);
  EXPECT_EQ(mounts[0].mount_point, "/my data");
  EXPECT_TRUE(HasVolume(mounts));
}

TEST(DrbdMounts, AContainerThatSeesTheWholeHostHasNoVolume) {
  EXPECT_FALSE(
      HasVolume({{.root = "/", .mount_point = "/host/var/lib/kvagent/mounted"},
                 {.root = "/db", .mount_point = "/host/var/lib/docker/volumes/db/_data"}}));
}

}  // namespace
}  // namespace keelson::drbd
