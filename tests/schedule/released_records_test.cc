// The records that release 8a4b631 stored: tests/released/README.md.
#include <fstream>
#include <sstream>

#include "cluster/model/endpoint.h"
#include "cluster/schedule/planner.h"
#include "cluster/schedule/reconciler.h"
#include "gtest/gtest.h"

namespace keelson {
namespace {

class ReleasedRecordsTest : public ::testing::Test {
 protected:
  ReleasedRecordsTest() {
    std::stringstream text;
    text << std::ifstream("tests/released/8a4b631/records.json").rdbuf();
    records_ = ParseJson(text.str()).value();
    int64_t revision = 0;
    for (const auto& [key, value] : records_.members) {
      EXPECT_EQ(view_.Apply(key, &value.text, ++revision), absl::OkStatus());
    }
    EXPECT_GT(view_.tasks().size(), 20u);
  }

  JsonValue records_;
  model::ClusterView view_;
};

TEST_F(ReleasedRecordsTest, AllocationsAndReleasesAreWrittenBackByteForByte) {
  for (const auto& [id, task] : view_.tasks()) {
    EXPECT_EQ(ToJson(*task.allocation), records_.TextOf(AllocationKey(id)));
  }
  for (const auto& [id, app] : view_.apps()) {
    EXPECT_EQ(ToJson(*app.desired), records_.TextOf(DesiredStateKey(id)));
    for (const auto& [number, release] : app.releases) {
      EXPECT_EQ(ToJson(release), records_.TextOf(ReleaseKey(id, number)));
    }
  }
}

TEST_F(ReleasedRecordsTest, EndpointsHaveTheContentThatTheyHad) {
  for (const auto& [id, task] : view_.tasks()) {
    // The released version did not publish these two fields.
    model::Allocation published = *task.allocation;
    model::ServiceSpec spec = *published.spec;
    spec.expose.clear();
    spec.network_mode = {};
    published.spec = spec;
    EXPECT_EQ(ReadEndpoint(records_.TextOf(EndpointKey(id)), id).value(),
              model::Endpoint(published))
        << id.allocation.str();
  }
  EXPECT_TRUE(schedule::RepairEndpoints(view_).actions.empty());
}

TEST_F(ReleasedRecordsTest, TheSchedulerChangesNoAllocationAndNoRolloutStep) {
  constexpr model::Millis kYearsLater = 2'000'000'000'000;
  for (const schedule::Action& action : schedule::Schedule(view_, kYearsLater).actions) {
    // New kinds of records.
    if (std::holds_alternative<schedule::PutPort>(action.change) ||
        std::holds_alternative<schedule::PutServiceAddress>(action.change)) {
      continue;
    }
    const auto* const rollout = std::get_if<schedule::PutRolloutStatus>(&action.change);
    ASSERT_NE(rollout, nullptr) << KeyOf(action) << ": " << CauseName(action.cause);
    EXPECT_EQ(rollout->status.step, view_.apps().at(rollout->app).status->step) << KeyOf(action);
  }
}

}  // namespace
}  // namespace keelson
