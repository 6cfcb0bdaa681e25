#include "cluster/model/cluster_view.h"

#include "cluster/model/endpoint.h"
#include "cluster/model/event.h"
#include "cluster/model/event_records.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace keelson::model {
namespace {

using ::testing::HasSubstr;

class ClusterViewTest : public ::testing::Test {
 protected:
  absl::Status Put(const std::string& key, const std::string& value) {
    return view_.Apply(key, &value, ++revision_);
  }
  void Store(const std::string& key, const std::string& value) {
    EXPECT_EQ(Put(key, value), absl::OkStatus());
  }
  void Delete(const std::string& key) {
    EXPECT_EQ(view_.Apply(key, nullptr, ++revision_), absl::OkStatus());
  }

  const AppId shop_{"shop"};
  const SlotId slot_{{shop_, "web"}, 1};
  const TaskId here_{"h1", AllocationId("a")};
  const TaskId there_{"h2", AllocationId("a")};
  const Allocation web_{
      .slot = slot_,
      .spec = ServiceSpec{.image = "nginx", .process = {.environment = {{"TOKEN", "t"}}}}};
  ClusterView view_;
  int64_t revision_ = 0;
};

TEST_F(ClusterViewTest, AnEndpointStandsInForAnAllocationThatTheReaderMayNotRead) {
  view_.UseEndpoints();
  Store(EndpointKey(there_), ToJson(Endpoint(web_)));
  Store(AllocationKey(here_), ToJson(web_));
  Store(EndpointKey(here_), ToJson(Endpoint(web_)));
  const Allocation& other = *view_.tasks().at(there_).allocation;
  EXPECT_EQ(other.spec->image, "nginx");
  EXPECT_TRUE(other.spec->process.environment.empty());
  EXPECT_FALSE(view_.tasks().at(here_).allocation->spec->process.environment.empty());
  Delete(EndpointKey(there_));
  EXPECT_FALSE(view_.tasks().contains(there_));
}

TEST_F(ClusterViewTest, AnOlderChangeDoesNotUndoTheReadersOwnWrite) {
  const std::string key = AllocationKey(here_);
  const std::string value = ToJson(web_);
  ASSERT_TRUE(view_.Apply(key, nullptr, 9, ClusterView::From::kSelf).ok());
  ASSERT_TRUE(view_.Apply(key, &value, 8).ok());
  EXPECT_TRUE(view_.tasks().empty());
  ASSERT_TRUE(view_.Apply(key, nullptr, 9).ok());
  ASSERT_TRUE(view_.Apply(key, &value, 10).ok());
  EXPECT_EQ(view_.tasks().size(), 1u);
}

TEST_F(ClusterViewTest, NothingIsLeftOfAHostThatIsRemoved) {
  Store(InfoKey("h1"), ToJson(HostInfo()));
  Store(LiveKey("h1"), "boot");
  Store(TaskStatusKey(here_), ToJson(TaskStatus()));
  Store(SettingsKey("h1"), ToJson(HostSettings()));
  for (const std::string& key :
       {SettingsKey("h1"), InfoKey("h1"), LiveKey("h1"), TaskStatusKey(here_)}) {
    Delete(key);
  }
  EXPECT_TRUE(view_.hosts().empty());
  EXPECT_TRUE(view_.tasks().empty());
}

TEST_F(ClusterViewTest, AnUnreadableRecordIsAnErrorThatNamesKeyAndFieldUntilItIsCorrected) {
  Store(DesiredStateKey(shop_), R"({"release":3})");
  const absl::Status status = Put(DesiredStateKey(shop_), R"({"release":"four"})");
  EXPECT_THAT(std::string(status.message()),
              HasSubstr("/keelson/apps/shop/wanted: release must be a number"));
  EXPECT_EQ(view_.unreadable().at(DesiredStateKey(shop_)), status);
  EXPECT_EQ(view_.apps().at(shop_).desired->release, 3) << "the last readable value stays";
  Store(DesiredStateKey(shop_), R"({"release":4})");
  EXPECT_TRUE(view_.unreadable().empty());
  EXPECT_TRUE(view_.apps().at(shop_).unreadable.empty());
}

TEST_F(ClusterViewTest, AContainerWithAnUnreadableStatusIsNotReady) {
  Store(TaskStatusKey(here_), ToJson(TaskStatus{.slot = slot_, .health = Health::kReady}));
  EXPECT_FALSE(Put(TaskStatusKey(here_), R"({"phase":"hibernating","ready":true})").ok());
  EXPECT_FALSE(view_.tasks().at(here_).status->ready());
}

TEST_F(ClusterViewTest, KeysOfLaterVersionsAreIgnored) {
  Store(AppPrefix(shop_) + "routes/7", "not JSON");
  Store(HostPrefix("h1") + "of-a-later-version", "not JSON");
  EXPECT_TRUE(view_.apps().empty());
  EXPECT_TRUE(view_.hosts().empty());
}

TEST_F(ClusterViewTest, AStatusAndItsDeletionAreEventsOfTheTask) {
  const RecordKey key = *ParseKey(TaskStatusKey(here_));
  Store(TaskStatusKey(here_), ToJson(TaskStatus{.slot = slot_, .phase = Phase::kStarting}));
  EXPECT_EQ(EventOf(view_, key), Event(TaskEvent{here_, {{slot_, Phase::kStarting}}}));
  Delete(TaskStatusKey(here_));
  EXPECT_EQ(EventOf(view_, key), Event(TaskEvent{here_}));
}

TEST_F(ClusterViewTest, TheEventOfATaskWithoutASlotNamesItsAllocation) {
  EXPECT_EQ(TextOf(TaskEvent{here_, {{std::nullopt, Phase::kPreparing}}}).subject,
            here_.allocation.str() + " on " + here_.host);
}

}  // namespace
}  // namespace keelson::model
