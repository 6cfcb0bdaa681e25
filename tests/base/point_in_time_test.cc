#include "base/point_in_time.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace keelson {
namespace {

// Returns the time in UTC or the error's text. Now is 2030-01-02 00:30 in the default zone.
std::string ParsedTime(std::string_view text, absl::TimeZone zone = absl::FixedTimeZone(3600)) {
  const absl::Time now =
      absl::FromCivil(absl::CivilMinute(2030, 1, 1, 23, 30), absl::UTCTimeZone());
  const auto time = ParsePointInTime(text, now, zone);
  return time.ok() ? FormatPointInTime(*time) : std::string(time.status().message());
}

TEST(PointInTime, AnOffsetOverridesTheLocalZone) {
  EXPECT_EQ(ParsedTime("2029-05-06T07:08:09.25Z"), "2029-05-06T07:08:09.250Z");
  EXPECT_EQ(ParsedTime("2029-05-06t07:08:09z"), "2029-05-06T07:08:09.000Z");
  EXPECT_EQ(ParsedTime("2029-05-06T07:08:09-02:30"), "2029-05-06T09:38:09.000Z");
  EXPECT_EQ(ParsedTime("2029-05-06 07:08 +0200"), "2029-05-06T05:08:00.000Z");
  EXPECT_EQ(ParsedTime("2029-05-06 07:08:09 UTC"), "2029-05-06T07:08:09.000Z");
  EXPECT_EQ(ParsedTime("@86400"), "1970-01-02T00:00:00.000Z");
}

TEST(PointInTime, ATimeWithoutAnOffsetIsLocal) {
  EXPECT_EQ(ParsedTime("2029-05-06 07:08:09.5"), "2029-05-06T06:08:09.500Z");
  EXPECT_EQ(ParsedTime("2029-05-06T07:08"), "2029-05-06T06:08:00.000Z");
  EXPECT_EQ(ParsedTime("2029-05-06"), "2029-05-05T23:00:00.000Z");
  EXPECT_EQ(ParsedTime(" 0:15 "), "2030-01-01T23:15:00.000Z");
}

TEST(PointInTime, AnAgeCountsBackFromNow) {
  EXPECT_EQ(ParsedTime("now"), "2030-01-01T23:30:00.000Z");
  EXPECT_EQ(ParsedTime("10m ago"), "2030-01-01T23:20:00.000Z");
  EXPECT_EQ(ParsedTime("1h30m250ms ago"), "2030-01-01T21:59:59.750Z");
  EXPECT_EQ(ParsedTime("1.5 days ago"), "2029-12-31T11:30:00.000Z");
  EXPECT_EQ(ParsedTime("1 week 2 mins ago"), "2029-12-25T23:28:00.000Z");
}

TEST(PointInTime, OtherTextIsRefused) {
  for (const char* text :
       {"", "ago", "10 ago", "10m", "-10m ago", "1 month ago", "yesterday", "17", "infinite-past",
        "2029-02-30", "29-05-06", "25:00", "2029-05-06 07:08 x", "@", "@x"}) {
    EXPECT_THAT(ParsedTime(text), ::testing::HasSubstr("is not a time")) << text;
  }
  for (const char* text : {"1969-12-31", "99999999999999999999w ago", "@999999999999"}) {
    EXPECT_THAT(ParsedTime(text), ::testing::HasSubstr("1970 and 9999")) << text;
  }
}

TEST(PointInTime, ALocalTimeThatIsSkippedOrRepeatedIsRefused) {
  absl::TimeZone berlin;
  ASSERT_TRUE(absl::LoadTimeZone("Europe/Berlin", &berlin));
  EXPECT_THAT(ParsedTime("2024-03-31 02:30", berlin), ::testing::HasSubstr("does not exist"));
  EXPECT_THAT(ParsedTime("2024-10-27 02:30", berlin), ::testing::HasSubstr("occurs twice"));
}

TEST(PointInTime, AWholeNumberIsNotATime) {
  const auto parse = [](const char* text) {
    return ParseNumberOrTime(text, absl::FromUnixSeconds(100), absl::UTCTimeZone());
  };
  EXPECT_TRUE(parse("2030").value() == NumberOrTime(int64_t{2030}));
  EXPECT_TRUE(parse("1s ago").value() == NumberOrTime(absl::FromUnixSeconds(99)));
  for (const char* text : {"0", "-1", "", "99999999999999999999"}) EXPECT_FALSE(parse(text).ok());
}

}  // namespace
}  // namespace keelson
