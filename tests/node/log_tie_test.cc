// A member's log and its data directory may lie on two disks: what a start does when one of them is
// missing, old or another's.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/node/log_directory.h"
#include "storage/wal/log_owner.h"
#include "tests/node/node_cluster.h"
#include "tests/sim/directory_copy.h"

namespace keelson::testing {
namespace {

using sim::CopyDirectory;
using std::chrono::seconds;
using storage::FaultyFileSystem;
using ::testing::HasSubstr;

constexpr char kLog[] = "/log";

server::NodeOptions LogApart() {
  server::NodeOptions options = NodeCluster::SmallOptions();
  options.wal_dir = kLog;
  return options;
}

// Leaves what versions before the tie have left: an identity without it, and a log that names
// nobody.
server::Identity MakeOlder(SimMember& member) {
  FaultyFileSystem& disk = member.disk();
  server::Identity identity = *server::OpenIdentity(disk, member.options(), [] { return 1; });
  identity.format = 1;
  identity.log.reset();
  EXPECT_EQ(server::SaveIdentity(disk, member.options().data_dir, identity), absl::OkStatus());
  EXPECT_EQ(disk.Remove(storage::JoinPath(server::LogDirectory(member.options()), "owner")),
            absl::OkStatus());
  return identity;
}

// Members whose logs lie apart from the rest.
class LogTieTest : public ::testing::Test {
 protected:
  explicit LogTieTest(size_t members = 1) : cluster_(members, LogApart()) {}

  FaultyFileSystem& disk(size_t index = 0) { return cluster_.member(index).disk(); }
  void Put(const std::string& value, size_t index = 0) {
    const Outcome put = cluster_.Put(index, "k", value);
    ASSERT_TRUE(put.ok()) << put.status;
  }
  void Restart(size_t index = 0) {
    if (cluster_.member(index).up()) cluster_.member(index).Crash();
    const absl::Status started = cluster_.member(index).Start();
    ASSERT_TRUE(started.ok()) << started;
  }
  // What a start ends with; nothing on the disk may change by it.
  std::string RefusalOf(size_t index = 0) {
    if (cluster_.member(index).up()) cluster_.member(index).Crash();
    const absl::Status started = cluster_.member(index).Start();
    EXPECT_TRUE(absl::IsFailedPrecondition(started)) << started;
    return std::string(started.message());
  }

  NodeCluster cluster_;
};

class ThreeMembersLogTieTest : public LogTieTest {
 protected:
  ThreeMembersLogTieTest() : LogTieTest(3) {}
};

TEST_F(LogTieTest, AMemberWhoseLogDiskIsNotMountedStartsOnlyOnceItIs) {
  Put("1");
  cluster_.member(0).Crash();
  ASSERT_TRUE(disk().Rename(kLog, "/unmounted").ok());
  EXPECT_THAT(RefusalOf(), HasSubstr("the log's directory /log holds no log. This member's log was "
                                     "there when it last started: mount its disk"));
  ASSERT_TRUE(disk().CreateDirectories(kLog).ok());
  EXPECT_THAT(RefusalOf(), HasSubstr("/log holds no log"));
  ASSERT_TRUE(disk().RemoveAll(kLog).ok());
  ASSERT_TRUE(disk().Rename("/unmounted", kLog).ok());
  Restart();
  EXPECT_EQ(cluster_.Get(0, "k"), "1");
}

TEST_F(LogTieTest, AnotherWalDirIsRefusedUntilTheLogWasMovedThere) {
  Put("1");
  cluster_.member(0).next_options().wal_dir = "/new";
  EXPECT_THAT(RefusalOf(),
              HasSubstr("This member's log is in /log: start with --wal-dir /log, or move "
                        "all files from there"));
  CopyDirectory(disk(), kLog, disk(), "/new");
  ASSERT_TRUE(disk().RemoveAll(kLog).ok());
  Restart();
  EXPECT_EQ(cluster_.Get(0, "k"), "1");
  cluster_.member(0).next_options().wal_dir = "";
  EXPECT_THAT(RefusalOf(), HasSubstr("/m0/member/wal holds no log"));
}

TEST_F(LogTieTest, AnOlderCopyOfTheLogIsRefused) {
  Put("old");
  CopyDirectory(disk(), kLog, disk(), "/backup");
  Restart();
  Put("new");
  cluster_.member(0).Crash();
  CopyDirectory(disk(), kLog, disk(), "/newest");
  CopyDirectory(disk(), "/backup", disk(), kLog);
  EXPECT_THAT(RefusalOf(), HasSubstr("the log in '/log' is an older copy"));
  EXPECT_THAT(RefusalOf(), HasSubstr("is an older copy")) << "a refused start changes nothing";
  CopyDirectory(disk(), "/newest", disk(), kLog);
  Restart();
  EXPECT_EQ(cluster_.Get(0, "k"), "new");
}

TEST_F(LogTieTest, ACopyMadeLongBeforeTheEndOfAProcessIsRefused) {
  Put("old");
  CopyDirectory(disk(), kLog, disk(), "/backup");
  Put("new");
  cluster_.RunFor(cluster_.member(0).options().note_log_every + seconds(1));
  cluster_.member(0).Crash();
  CopyDirectory(disk(), "/backup", disk(), kLog);
  EXPECT_THAT(RefusalOf(), HasSubstr("is an older copy"));
}

// It looks as if a crash had interrupted the install of a snapshot.
TEST_F(LogTieTest, ALogThatEndsBeforeWhatTheStoreHasAppliedIsRefused) {
  Put("old");
  CopyDirectory(disk(), kLog, disk(), "/backup");
  for (int i = 0; i < 40; ++i) Put(std::string(2000, 'x'));
  cluster_.RunFor(seconds(1));
  cluster_.member(0).Crash();
  CopyDirectory(disk(), "/backup", disk(), kLog);
  EXPECT_THAT(RefusalOf(), HasSubstr("but the store has applied entry"));
}

TEST_F(LogTieTest, ALogWithoutItsDataDirectoryIsNoFreshStart) {
  Put("1");
  cluster_.member(0).Crash();
  ASSERT_TRUE(disk().Rename("/m0", "/unmounted").ok());
  EXPECT_THAT(RefusalOf(), HasSubstr("but --data-dir /m0 holds no member"));
  ASSERT_TRUE(disk().RemoveAll("/m0").ok());
  ASSERT_TRUE(disk().Rename("/unmounted", "/m0").ok());
  Restart();
  EXPECT_EQ(cluster_.Get(0, "k"), "1");
}

TEST_F(LogTieTest, AnOlderDataDirectoryCatchesUpFromItsLog) {
  Put("old");
  CopyDirectory(disk(), "/m0", disk(), "/backup");
  Restart();
  Put("new");
  cluster_.member(0).Crash();
  CopyDirectory(disk(), "/backup", disk(), "/m0");
  Restart();
  EXPECT_EQ(cluster_.Get(0, "k"), "new");
}

// The ids are the same: they come from URLs and token.
TEST_F(LogTieTest, TheLogOfAnotherLifeIsRefused) {
  Put("1");
  cluster_.member(0).Crash();
  ASSERT_TRUE(disk().Rename(kLog, "/former").ok());
  ASSERT_TRUE(disk().RemoveAll("/m0").ok());
  Restart();
  Put("2");
  cluster_.member(0).next_options().wal_dir = "/former";
  EXPECT_THAT(RefusalOf(),
              HasSubstr("/former holds a log from another data directory of this member"));
  cluster_.member(0).next_options().wal_dir = kLog;
  Restart();
  EXPECT_EQ(cluster_.Get(0, "k"), "2");
}

TEST_F(LogTieTest, DataOfAnOlderVersionIsTiedAtItsNextStart) {
  Put("1");
  cluster_.member(0).Crash();
  const server::Identity identity = MakeOlder(cluster_.member(0));
  ASSERT_TRUE(disk().Rename(kLog, "/unmounted").ok());
  EXPECT_THAT(RefusalOf(), HasSubstr("/log holds no log"));
  ASSERT_TRUE(disk().Rename("/unmounted", kLog).ok());
  Restart();
  EXPECT_EQ(cluster_.Get(0, "k"), "1");
  const auto owner = storage::ReadLogOwner(disk(), kLog);
  ASSERT_TRUE(owner.ok() && owner->has_value());
  EXPECT_EQ(**owner, server::LogOwnerOf(identity));
  cluster_.member(0).Crash();
  CopyDirectory(disk(), kLog, disk(), "/unmounted");
  ASSERT_TRUE(disk().RemoveAll(kLog).ok());
  EXPECT_THAT(RefusalOf(), HasSubstr("/log holds no log"));
}

TEST(LogTieCrashTest, AFirstStartThatEndsAnywhereCanBeRepeated) {
  for (const char* wal_dir : {"", kLog}) {
    bool done = false;
    for (uint64_t operations = 1; !done; operations += operations < 40 ? 1 : 7) {
      server::NodeOptions options = NodeCluster::SmallOptions();
      options.wal_dir = wal_dir;
      NodeCluster cluster(1, options, operations, /*running=*/0);
      cluster.member(0).disk().CutPowerAfter(operations);
      done = cluster.member(0).Start().ok() && !cluster.member(0).disk().power_is_cut();
      cluster.member(0).PowerLoss();
      cluster.member(0).disk().Repair();
      const absl::Status again = cluster.member(0).Start();
      ASSERT_TRUE(again.ok()) << again << " after " << operations;
    }
  }
}

TEST(LogTieFirstStartTest, WhoseFirstStartFailedOnTheLogsDiskIsToldToBeginAgain) {
  NodeCluster cluster(1, LogApart(), 1, /*running=*/0);
  SimMember& member = cluster.member(0);
  member.disk().FailNth(storage::DiskOp::kWrite, 1, "/log/commit");
  ASSERT_FALSE(member.Start().ok());
  member.next_options().wal_dir = "/better";
  const absl::Status refused = member.Start();
  EXPECT_THAT(std::string(refused.message()),
              HasSubstr("first start ended before it had a log: move --data-dir and --wal-dir"));
  ASSERT_EQ(member.disk().RemoveAll("/m0"), absl::OkStatus());
  EXPECT_EQ(member.Start(), absl::OkStatus());
}

// Else a member that has voted could be taken for one that never began.
TEST(LogTieFirstStartTest, AMemberOnAFullDiskServesOnlyOnceItHasNotedItsLog) {
  size_t started = 0;
  size_t refused = 0;
  for (uint64_t free = 64 << 10; free <= 1 << 20; free += 4 << 10) {
    NodeCluster cluster(1, LogApart(), 1, /*running=*/0);
    SimMember& member = cluster.member(0);
    member.disk().LeaveFree(free);
    if (!member.Start().ok()) {
      ++refused;
      continue;
    }
    ++started;
    const auto identity =
        server::OpenIdentity(member.disk(), member.options(), [] { return uint64_t{1}; });
    ASSERT_TRUE(identity.ok() && identity->log) << identity.status();
    EXPECT_GT(identity->log->group, 0u) << free;
  }
  EXPECT_GT(started, 0u);
  EXPECT_GT(refused, 0u);
}

// Cuts the power at many points of a start, after `prepare` has changed disk or flags.
void LosePowerInALaterStart(const std::function<void(SimMember&)>& prepare) {
  bool done = false;
  for (uint64_t operations = 1; !done; operations += operations < 40 ? 1 : 7) {
    NodeCluster cluster(1, LogApart(), operations);
    ASSERT_TRUE(cluster.Put(0, "k", "1").ok());
    cluster.member(0).Crash();
    prepare(cluster.member(0));
    cluster.member(0).disk().CutPowerAfter(operations);
    done = cluster.member(0).Start().ok() && !cluster.member(0).disk().power_is_cut();
    cluster.member(0).PowerLoss();
    cluster.member(0).disk().Repair();
    const absl::Status again = cluster.member(0).Start();
    ASSERT_TRUE(again.ok()) << again << " after " << operations;
    EXPECT_EQ(cluster.Get(0, "k"), "1");
  }
}

TEST(LogTieCrashTest, ALaterStartThatEndsAnywhereCanBeRepeated) {
  LosePowerInALaterStart([](SimMember&) {});
}

TEST(LogTieCrashTest, AFirstStartOnDataOfAnOlderVersionThatEndsAnywhereCanBeRepeated) {
  LosePowerInALaterStart([](SimMember& member) { (void)MakeOlder(member); });
}

TEST(LogTieCrashTest, AStartAsTheOnlyMemberThatEndsAnywhereCanBeRepeated) {
  LosePowerInALaterStart([](SimMember& member) {
    (void)MakeOlder(member);
    member.next_options().force_new_cluster = true;
    member.next_options().peer_urls = {"http://node:new"};
  });
}

// The log is all that says how far readers have seen. What it says of that is not synced, so that
// the flushed store may be ahead of it after a power loss.
TEST(LogTieCrashTest, AnOlderDataDirectoryTakesNoReaderBackAfterAPowerLoss) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    NodeCluster cluster(3, LogApart(), seed);
    SimMember& member = cluster.member(0);
    ASSERT_TRUE(cluster.Put(0, "k", "old").ok());
    cluster.RunFor(seconds(2));  // from then on nobody else writes
    CopyDirectory(member.disk(), "/m0", member.disk(), "/older");
    ASSERT_TRUE(cluster.Put(0, "k", std::string(40'000, 'x')).ok());
    cluster.RunFor(std::chrono::milliseconds(100));  // it is flushed
    for (size_t i = 0; i < 3; ++i) cluster.member(i).PowerLoss();
    ASSERT_EQ(member.Start(), absl::OkStatus());
    const int64_t seen = cluster.node(0).store().revision();
    member.Crash();
    CopyDirectory(member.disk(), "/older", member.disk(), "/m0");
    ASSERT_EQ(member.Start(), absl::OkStatus());
    cluster.RunFor(seconds(1));
    EXPECT_GE(cluster.node(0).store().revision(), seen) << "seed " << seed;
  }
}

// The write is on the first and the second member only; the second loses its log.
TEST_F(ThreeMembersLogTieTest, AnAcknowledgedWriteOutlivesALostLog) {
  ASSERT_TRUE(cluster_.WaitForRest());
  cluster_.member(2).Crash();
  Put("acknowledged");
  cluster_.member(0).Crash();
  cluster_.member(1).Crash();
  ASSERT_TRUE(disk(1).Rename(kLog, "/unmounted").ok());
  ASSERT_TRUE(disk(1).CreateDirectories(kLog).ok());
  Restart(2);
  EXPECT_THAT(RefusalOf(1), HasSubstr("/log holds no log"));
  cluster_.RunFor(seconds(5));
  EXPECT_EQ(cluster_.node(2).core().leader(), raft::NodeId()) << "one of three decides nothing";
  Restart(0);
  cluster_.WaitForLeader();
  EXPECT_EQ(cluster_.Get(2, "k"), "acknowledged");
  ASSERT_TRUE(disk(1).RemoveAll(kLog).ok());
  ASSERT_TRUE(disk(1).Rename("/unmounted", kLog).ok());
  Restart(1);
  ASSERT_TRUE(cluster_.WaitForRest());
  EXPECT_EQ(cluster_.Get(1, "k"), "acknowledged");
  EXPECT_TRUE(cluster_.fatals().empty());
}

TEST_F(ThreeMembersLogTieTest, AnotherMembersLogIsRefusedByName) {
  ASSERT_TRUE(cluster_.WaitForRest());
  cluster_.member(0).Crash();
  cluster_.member(1).Crash();
  CopyDirectory(disk(1), kLog, disk(0), kLog);
  EXPECT_THAT(RefusalOf(0),
              HasSubstr(absl::StrCat("holds the log of member ",
                                     Hex(cluster_.member(1).id().value()), " of cluster ")));
}

}  // namespace
}  // namespace keelson::testing
