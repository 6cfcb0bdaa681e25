#include "cluster/model/inventory.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/model/specs.h"

namespace keelson::model {
namespace {

using keelson::testing::Parsed;

TEST(InventoryTest, AVolumeIsListedIfItsHostReportsItOrARunningContainerMountsIt) {
  const TaskId task{"h1", AllocationId("a")};
  const SlotId slot{{AppId("shop"), "db"}, 1};
  const auto spec = Parsed<ServiceSpec>(
      R"({"volumes":[{"type":"volume","source":"new"},{"type":"bind","source":"/srv"}]})");
  const std::pair<std::string, std::string> records[] = {
      {InfoKey("h1"), ToJson(HostInfo{.volumes = {"old"}})},
      {AllocationKey(task),
       ToJson(Allocation{.slot = slot, .spec = spec, .volumes = {{"new", {}}}})},
      {TaskStatusKey(task), ToJson(TaskStatus{.slot = slot, .running = true})}};
  ClusterView view;
  for (const auto& [key, value] : records) ASSERT_TRUE(view.Apply(key, &value, 1).ok());
  EXPECT_THAT(VolumesIn(view), ::testing::ElementsAre(VolumeCopy{"new", "h1", {slot.service}},
                                                      VolumeCopy{"old", "h1"}));
}

TEST(InventoryTest, EachPublishedPortHasItsOwnerAndItsScope) {
  const auto application = Parsed<ApplicationSpec>(
      R"({"name":"shop","services":{"web":{"ports":[{"target":1},{"target":2,"published":80},)"
      R"({"target":3,"published":"90-99","mode":"host","protocol":"udp"},)"
      R"({"target":4,"published":81,"host_ip":"127.0.0.1"}]}}})");
  const ServiceId web{AppId("shop"), "web"};
  EXPECT_THAT(PortsOf(application),
              ::testing::ElementsAre(Port{web, {80}, "tcp", PortScope::kCluster},
                                     Port{web, {.range = "90-99"}, "udp", PortScope::kHost},
                                     Port{web, {81}, "tcp", PortScope::kLoopback}));
}

}  // namespace
}  // namespace keelson::model
