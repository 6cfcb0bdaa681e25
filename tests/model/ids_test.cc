#include "cluster/model/ids.h"

#include "cluster/model/keys.h"
#include "gtest/gtest.h"

namespace keelson::model {
namespace {

TEST(IdsTest, ASlotIsParsedFromItsStoredForm) {
  const SlotId slot{{AppId("shop"), "web"}, 2};
  EXPECT_EQ(slot.ToString(), "shop/web/2");
  EXPECT_EQ(SlotId::Parse("shop/web/2"), slot);
  for (const char* text : {"", "shop/web", "shop/web/x", "shop/web/-1", "/web/1", "a/b/1/2"}) {
    EXPECT_EQ(SlotId::Parse(text), std::nullopt) << text;
  }
}

TEST(IdsTest, AnAllocationIdHasTheRevisionOfItsDecision) {
  const ServiceId web{AppId("my-shop"), "web"};
  EXPECT_EQ(AllocationId::New({web, 2}, "h1", 47).str(), "my-shop-web-2-2f");
  EXPECT_EQ(AllocationId::New({web, SlotId::kGlobal}, "h1", 47).str(), "my-shop-web-h1-2f");
  EXPECT_EQ(AllocationId("my-shop-web-2-2f").revision(), 47u);
}

TEST(IdsTest, AKeyIsParsedIntoWhatItWasBuiltFrom) {
  const TaskId task{"h1", AllocationId("shop-web-1-2f")};
  EXPECT_EQ(ParseKey(TaskStatusKey(task)).value().task(), task);
  EXPECT_EQ(ParseKey(EndpointKey(task)).value().kind, RecordKind::kEndpoint);
  const RecordKey release = ParseKey(ReleaseKey(AppId("shop"), 12)).value();
  EXPECT_EQ(release.app, AppId("shop"));
  EXPECT_EQ(release.number, 12);
  EXPECT_EQ(ParseKey(JobKey({AppId("shop"), "7"})).value().kind, RecordKind::kJob);
  EXPECT_FALSE(ParseKey("/other/apps/shop/wanted"));
}

}  // namespace
}  // namespace keelson::model
