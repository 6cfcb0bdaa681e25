// The controller of schedules under leaders whose clocks differ. Each run ends at once.
#include <set>

#include "cluster/jobs/schedules.h"
#include "tests/edge/view.h"

namespace keelson::edge {
namespace {

class ScheduleYearTest : public ::testing::Test {
 protected:
  void Decide(model::Millis now) {
    for (const jobs::Change& change : jobs::DecideSchedules(view_, now, Zone)) {
      model::ScheduleStatus status = change.status.value_or(model::ScheduleStatus());
      if (change.start) started_.push_back(now);
      status.runs.clear();
      view_.Store({"web", "shop"}, status);
    }
  }

  void ExpectOneRunEachDay(const std::string& time, const std::string& zone) {
    view_.Deploy(
        Packed("x-schedule: {cron: '" + time + " * * *', timezone: " + zone + "}").value());
    const absl::TimeZone local = Zone(zone);
    const auto midnight = [&](int year) {
      return absl::ToUnixMillis(absl::FromCivil(absl::CivilDay(year), local));
    };
    constexpr model::Millis kStep = 600'000;
    int64_t step = 0;
    // Every other leader's clock is behind that of its predecessor.
    for (model::Millis now = midnight(2027); now < midnight(2028); now += kStep)
      Decide(now - (++step % 2) * 2 * kStep);
    std::set<absl::CivilDay> days;
    for (const model::Millis at : started_)
      days.insert(absl::ToCivilDay(absl::FromUnixMillis(at), local));
    EXPECT_EQ(days.size(), 365U);
    EXPECT_EQ(started_.size(), 365U);
  }

  View view_;
  std::vector<model::Millis> started_;
};

TEST_F(ScheduleYearTest, ANightlyJobInBerlinRunsOnceOnEachDay) {
  ExpectOneRunEachDay("30 2", "Europe/Berlin");
}
TEST_F(ScheduleYearTest, ANightlyJobInNewYorkRunsOnceOnEachDay) {
  ExpectOneRunEachDay("30 1", "America/New_York");
}

TEST_F(ScheduleYearTest, ARunWhoseExitNoAgentHasSeenIsUnknown) {
  view_.Deploy(Packed("x-schedule: '@hourly'").value());
  view_.Store({"web", "shop"}, model::ScheduleStatus{.runs = {{"web-run-1"}}});
  const model::TaskStatus status{.slot = model::SlotId::Parse("shop/web-run-1/1"),
                                 .phase = model::Phase::kFailed,
                                 .exit_code = -1};
  view_.Put(model::TaskStatusKey({"h1", model::AllocationId("a")}), ToJson(status));
  const auto next = jobs::DecideSchedules(view_, 0, Zone).at(0).status;
  EXPECT_EQ(next.value_or(model::ScheduleStatus()).runs.at(0).state,
            model::JobRun::State::kUnknown);
}

TEST_F(ScheduleYearTest, OneRunMakesUpForAnOutage) {
  view_.Deploy(Packed("x-schedule: '@hourly'").value());
  for (const char* time : {"2027-01-01 00:10", "2027-01-09 00:10", "2027-01-09 00:11"})
    Decide(Utc(time));
  EXPECT_THAT(started_, ElementsAre(Utc("2027-01-09 00:10")));
}

TEST_F(ScheduleYearTest, ALeaderWithAClockInTheFutureDoesNotSilenceAJob) {
  view_.Deploy(Packed("x-schedule: '@hourly'").value());
  for (const char* time : {"2031-01-01 00:10", "2027-01-01 00:10", "2027-01-01 01:00"})
    Decide(Utc(time));
  EXPECT_THAT(started_, ElementsAre(Utc("2027-01-01 01:00")));
}

}  // namespace
}  // namespace keelson::edge
