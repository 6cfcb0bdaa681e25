// The logs that a host keeps of the containers that it has removed.
#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "tests/cluster/containers_fixture.h"

namespace keelson {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::vector<std::string> KeptLines(const agent::LogArchive& archive, const model::KeptLog& log,
                                   const engine::LogQuery& query = {}) {
  std::vector<std::string> lines;
  const auto append = [&lines](const engine::LogLine& line) {
    lines.emplace_back(line.error ? "!" : "").append(line.text);
    return true;
  };
  EXPECT_EQ(archive.Read(log, query, append), absl::OkStatus());
  return lines;
}

class KeptLogsTest : public testing::ContainersFixture {
 protected:
  KeptLogsTest() {
    Want({Web("a", R"({"image":"nginx"})")});
    engine_.Print(kWeb, "last words");
  }
};

TEST_F(KeptLogsTest, TheLogOfAReplacedContainerOutlivesIt) {
  const std::string id = engine_.Find(kWeb)->id;
  Want({});
  ASSERT_EQ(engine_.size(), 0U);
  const std::vector<model::KeptLog> kept = logs_.archive().List();
  ASSERT_EQ(kept.size(), 1U);
  EXPECT_EQ(kept[0].container, id);
  EXPECT_EQ(kept[0].slot.ToString(), "shop/web/1");
  EXPECT_FALSE(kept[0].failed) << "the exit code of a stop is no failure";
  EXPECT_THAT(KeptLines(logs_.archive(), kept[0]), ElementsAre("last words"));
}

TEST_F(KeptLogsTest, TheLogOfAFailedContainerIsMarked) {
  engine_.Exit(kWeb, 9);
  SendEvent(kWeb);
  Want({});
  EXPECT_TRUE(logs_.archive().List().at(0).failed);
}

TEST_F(KeptLogsTest, AFullDiskDoesNotPreventTheRemoval) {
  host_.disk.SetFull(true);
  Want({});
  EXPECT_EQ(engine_.size(), 0U);
  EXPECT_THAT(logs_.archive().List(), IsEmpty());
}

class LogArchiveTest : public ::testing::Test {
 protected:
  // The container "cN" is removed at the time N.
  void Add(int64_t number, int64_t slot, const std::string& text = "x") {
    const model::KeptLog log{.container = absl::StrCat("c", number),
                             .slot = {{model::AppId("shop"), "web"}, slot},
                             .allocation = model::AllocationId("a"),
                             .removed = number};
    EXPECT_EQ(archive_.Add(log, {{"T", text}}), absl::OkStatus());
  }
  std::vector<std::string> Containers() const {
    std::vector<std::string> ids;
    for (const model::KeptLog& log : archive_.List()) ids.push_back(log.container);
    EXPECT_EQ(disk_.List("/logs").size(), 2 * ids.size());
    return ids;
  }

  testing::FakeDisk disk_;
  agent::LogArchive archive_{
      disk_, "/logs", {.age = absl::Seconds(1), .logs_per_slot = 2, .logs = 3, .bytes = 100}};
};

TEST_F(LogArchiveTest, ASlotThatIsReplacedOftenEvictsOnlyItsOwnLogs) {
  Add(1, 2);
  for (int64_t number = 2; number <= 6; ++number) Add(number, 1);
  EXPECT_THAT(Containers(), ElementsAre("c6", "c5", "c1"));
}

TEST_F(LogArchiveTest, TheOldestLogsGoWhenThereAreTooManyOrTheyAreTooLarge) {
  for (int64_t number = 1; number <= 4; ++number) Add(number, number);
  EXPECT_THAT(Containers(), ElementsAre("c4", "c3", "c2"));
  Add(5, 5, std::string(88, 'x'));
  EXPECT_THAT(Containers(), ElementsAre("c5", "c4"));
}

TEST_F(LogArchiveTest, ExpiredLogsAndDamagedFilesAreDeleted) {
  Add(1, 1);
  Add(500, 2);
  ASSERT_TRUE(disk_.WriteUnsynced("/logs/c7.json", "").ok());
  archive_.Prune(1200);
  EXPECT_THAT(Containers(), ElementsAre("c500"));
}

TEST_F(LogArchiveTest, AQuerySelectsLinesAsItDoesInALiveLog) {
  const model::KeptLog log{.container = "c"};
  ASSERT_TRUE(archive_
                  .Add({.container = "c",
                        .slot = {{model::AppId("shop"), "web"}, 1},
                        .allocation = model::AllocationId("a")},
                       {{"1970-01-01T00:00:01Z", "a b"},
                        {"1970-01-01T00:00:02Z", ""},
                        {"1970-01-01T00:00:03Z", "\xff", true}})
                  .ok());
  EXPECT_THAT(KeptLines(archive_, log), ElementsAre("a b", "", "!\xff"));
  EXPECT_THAT(KeptLines(archive_, log, {.tail = 1}), ElementsAre("!\xff"));
  EXPECT_THAT(KeptLines(archive_, log, {.since = 2}), ElementsAre("", "!\xff"));
}

}  // namespace
}  // namespace keelson
