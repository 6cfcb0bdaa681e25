#include "cluster/model/cron.h"

#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

// The next four due times, as day and time in UTC.
std::string DueTimes(const char* line, const char* zone, const char* after) {
  std::string text;
  model::Millis time = Utc(after);
  for (int i = 0; i < 4; ++i) {
    time = model::Cron::Parse(line).value_or(model::Cron()).NextAfter(time, Zone(zone)).value_or(0);
    text += absl::FormatTime(i == 0 ? "%d %H:%M" : ", %d %H:%M", absl::FromUnixMillis(time),
                             absl::UTCTimeZone());
  }
  return text;
}

TEST(CronTest, ATimeThatSummerTimeSkipsIsDueAtTheChange) {
  EXPECT_EQ(DueTimes("30 2 * * *", "Europe/Berlin", "2027-03-26 00:00"),
            "26 01:30, 27 01:30, 28 01:00, 29 00:30");
}

TEST(CronTest, ATimeThatComesTwiceIsDueOnce) {
  EXPECT_EQ(DueTimes("30 2 * * *", "Europe/Berlin", "2027-10-30 00:00"),
            "30 00:30, 31 00:30, 01 01:30, 02 01:30");
}

TEST(CronTest, ALineForAllHoursKeepsItsRhythmOverBothChanges) {
  EXPECT_EQ(DueTimes("*/30 * * * *", "Europe/Berlin", "2027-10-31 00:00"),
            "31 00:30, 31 01:00, 31 01:30, 31 02:00");
  EXPECT_EQ(DueTimes("15 * * * *", "Europe/Berlin", "2027-03-28 00:00"),
            "28 00:15, 28 01:15, 28 02:15, 28 03:15");
}

TEST(CronTest, NamesAndMacrosMeanTheirNumbers) {
  EXPECT_EQ(DueTimes("0 9\t* Jan SAT-SUN", "UTC", "2026-12-01 00:00"),
            "02 09:00, 03 09:00, 09 09:00, 10 09:00");
  EXPECT_EQ(DueTimes("@weekly", "UTC", "2027-01-01 00:00"),
            "03 00:00, 10 00:00, 17 00:00, 24 00:00");
}

TEST(CronTest, ALineThatIsNeverDueOrHasSecondsIsRefused) {
  for (const char* line : {"0 0 30 2 *", "0 0 3 * * *", "60 * * * *", "0 0 * 1jan *", "@reboot",
                           "@daily/2", "@every 1s", ""}) {
    EXPECT_FALSE(model::Cron::Parse(line)) << line;
  }
}

}  // namespace
}  // namespace keelson::edge
