// A member whose store is damaged, or differs, repairs it and returns by itself.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "server/node/repair_record.h"
#include "storage/mvcc/apply_batch.h"
#include "storage/snapshot/install.h"
#include "tests/node/node_cluster.h"
#include "tests/sim/directory_copy.h"

namespace keelson::testing {
namespace {

class StoreRepairTest : public ::testing::Test {
 protected:
  // With `drop_log`, the logs no longer begin at entry 1, so only a peer can help.
  void Start(size_t members, bool drop_log = true,
             server::NodeOptions options = NodeCluster::SmallOptions()) {
    options.wal_segment_bytes = 16 << 10;
    options.flush_after_bytes = 16 << 10;
    options.keep_log_entries = drop_log ? 5 : 5000;
    cluster_ = std::make_unique<NodeCluster>(members, options);
    leader_ = cluster_->WaitForLeader();
    ill_ = (leader_ + 1) % members;
    for (int i = 0; i < 60; ++i) {
      ASSERT_TRUE(cluster_->Put(leader_, absl::StrCat("k", i), value_).ok());
    }
    ASSERT_TRUE(cluster_->WaitForRest());
    ASSERT_EQ(cluster_->node(ill_).core().first_index() > raft::Index(1), drop_log);
  }
  std::string Root(size_t index) {
    return cluster_->member(index).options().data_dir + "/member/db";
  }
  // Flips a bit in each file of the store whose name contains `kind`.
  void Flip(size_t index, const std::string& kind) {
    storage::FaultyFileSystem& disk = cluster_->member(index).disk();
    if (kind == "pointer") {
      ASSERT_TRUE(disk.FlipBit(Root(index) + "/CURRENT", 130).ok());
      return;
    }
    const std::string dir =
        storage::GenerationDir(Root(index), storage::ReadCurrent(disk, Root(index)).value());
    const std::vector<std::string> names = disk.List(dir).value();
    for (const std::string& name : names) {
      if (!absl::StrContains(name, kind)) continue;
      ASSERT_TRUE(disk.FlipBit(storage::JoinPath(dir, name), 100).ok());
    }
  }
  void RestartWith(size_t index, const std::string& kind) {
    cluster_->member(index).Crash();
    Flip(index, kind);
    ASSERT_EQ(cluster_->member(index).Start(), absl::OkStatus());
  }
  void Tamper(size_t index) {
    storage::MvccStore& store = cluster_->node(index).store();
    auto batch = store.NewBatch();
    batch->BeginRequest();
    ASSERT_TRUE(batch->Put("k7", "w", 0).ok());
    batch->EndRequest();
    ASSERT_TRUE(batch->Commit(store.applied(), std::nullopt).ok());
  }
  void SetAlarm(size_t index, bool raised) {
    etcdserverpb::AlarmRequest alarm;
    alarm.set_action(raised ? etcdserverpb::AlarmRequest::ACTIVATE
                            : etcdserverpb::AlarmRequest::DEACTIVATE);
    alarm.set_alarm(etcdserverpb::CORRUPT);
    alarm.set_memberid(cluster_->member(index).id().value());
    ASSERT_TRUE(cluster_->Call(leader_, "/etcdserverpb.Maintenance/Alarm", alarm).ok());
  }
  static server::NodeOptions WithoutChecks() {
    server::NodeOptions options = NodeCluster::SmallOptions();
    options.corrupt_check_time = Duration(0);
    options.block_cache_bytes = 1;
    return options;
  }
  void ExpectRepair(size_t index, size_t count = 1) {
    ASSERT_TRUE(cluster_->RunUntil([&] {
      return cluster_->LogLines(index, "the store is repaired").size() == count;
    })) << ::testing::PrintToString(cluster_->LogLines(index, "repair"));
    EXPECT_EQ(cluster_->Get(index, "k7"), value_);
    EXPECT_EQ(cluster_->Get(index, "k59"), value_);
    EXPECT_TRUE(cluster_->Put(index, "after", "1").ok());
    EXPECT_THAT(cluster_->fatals(), ::testing::IsEmpty());
  }

  const std::string value_ = std::string(1000, 'v');
  std::unique_ptr<NodeCluster> cluster_;
  size_t leader_ = 0;
  size_t ill_ = 0;
};

TEST_F(StoreRepairTest, AFollowerWithDamagedTablesReturnsAndKeepsTheEvidence) {
  Start(3);
  Flip(ill_, ".sst");
  ASSERT_NO_FATAL_FAILURE(ExpectRepair(ill_));
  EXPECT_TRUE(cluster_->WaitForAlarms(leader_, ""));
  const std::string dir = server::DamageDirectory(cluster_->member(ill_).options().data_dir);
  EXPECT_TRUE(cluster_->member(ill_).disk().Exists(dir + "/store/cause").value());
}

TEST_F(StoreRepairTest, ANewLearnerWithADamagedStoreDoesNotStopTheWritesOfTheCluster) {
  server::NodeOptions options = NodeCluster::SmallOptions();
  options.apply.entries = 1;  // The test sees the state after each entry.
  Start(3, /*drop_log=*/true, options);
  etcdserverpb::MemberAddRequest add;
  add.add_peerurls("http://new:2380");
  add.set_islearner(true);
  etcdserverpb::MemberAddResponse added;
  ASSERT_TRUE(
      added.ParseFromString(cluster_->Call(leader_, "/etcdserverpb.Cluster/MemberAdd", add).bytes));
  const size_t learner = cluster_->Join(raft::NodeId(added.member().id()), add.peerurls(0));
  RestartWith(learner, "pointer");

  // The learner gets the leader's snapshot, but is cut off before it can publish its name.
  storage::FaultyFileSystem& disk = cluster_->member(learner).disk();
  ASSERT_TRUE(cluster_->RunUntil([&] { return storage::ReadCurrent(disk, Root(learner)).ok(); }));
  cluster_->member(learner).Crash();
  for (size_t voter = 0; voter < 3; ++voter)
    cluster_->network().Cut(cluster_->member(voter).id(), cluster_->member(learner).id());
  ASSERT_EQ(cluster_->member(learner).Start(), absl::OkStatus());
  cluster_->RunFor(std::chrono::milliseconds(500));
  ASSERT_EQ(cluster_->node(leader_).facts().FindMember(added.member().id()), nullptr);

  cluster_->network().Heal();
  const auto refuses_writes = [&] { return cluster_->node(leader_).facts().IsClusterCorrupt(); };
  EXPECT_FALSE(cluster_->RunUntil(refuses_writes));
  EXPECT_EQ(cluster_->Get(learner, "k7", /*serializable=*/true), value_);
}

TEST_F(StoreRepairTest, AReplacedStoreIsSentToThePeerThatMustCommitTheEndOfItsAlarm) {
  Start(3);
  const size_t behind = (leader_ + 2) % 3;
  cluster_->member(behind).Crash();
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(cluster_->Put(leader_, "more", value_).ok());
  Flip(ill_, ".sst");
  ASSERT_TRUE(cluster_->RunUntil(
      [&] { return !cluster_->LogLines(ill_, "replaced the damaged store").empty(); }));
  cluster_->member(leader_).Crash();
  ASSERT_EQ(cluster_->member(behind).Start(), absl::OkStatus());
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, ACheckpointThatMeetsADamagedManifestBeginsTheRepair) {
  Start(3);
  Flip(ill_, "MANIFEST");
  cluster_->node(ill_).MakeCheckpoint([](const auto& made) { EXPECT_FALSE(made.ok()); });
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, DamageThatShowsWhenTheStoreReopensAfterAFullDiskIsRepaired) {
  Start(3, /*drop_log=*/true, WithoutChecks());
  ASSERT_TRUE(cluster_->Put(ill_, "unflushed", "1").ok());
  storage::FaultyFileSystem& disk = cluster_->member(ill_).disk();
  cluster_->node(ill_).MakeCheckpoint([](const auto&) {});  // It begins with a flush.
  disk.LeaveFree(0);
  ASSERT_TRUE(
      cluster_->RunUntil([&] { return !cluster_->LogLines(ill_, "is to be reopened").empty(); }));
  Flip(ill_, "MANIFEST");
  disk.LeaveFree(64 << 20);
  ASSERT_TRUE(cluster_->RunUntil([&] { return !cluster_->LogLines(ill_, "is repaired").empty(); }));
  ASSERT_TRUE(cluster_->RunUntil([&] { return !cluster_->node(ill_).RefusesGrowth(); }));
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, AManifestWithoutItsLastRecordGivesNoOlderCheckpoint) {
  Start(3);
  storage::FaultyFileSystem& disk = cluster_->member(ill_).disk();
  const std::string dir = storage::GenerationDir(Root(ill_), 1);
  std::string name = storage::ReadFile(disk, dir + "/CURRENT", 100).value();
  name.pop_back();
  const auto manifest =
      disk.Open(storage::JoinPath(dir, name), storage::OpenMode::kReadWrite).value();
  // The lost record must be a flush. A compaction also deletes tables, which is other damage.
  uint64_t before = 0;
  bool has_deleted = true;
  for (int flush = 0; flush < 8 && has_deleted; ++flush) {
    before = manifest->Size().value();
    const std::vector<std::string> files = disk.List(dir).value();
    ASSERT_TRUE(cluster_->Put(ill_, "last", "1").ok());
    cluster_->node(ill_).MakeCheckpoint([](const auto& made) { EXPECT_TRUE(made.ok()); });
    cluster_->RunFor(std::chrono::seconds(1));
    has_deleted = !::testing::Value(disk.List(dir).value(), ::testing::IsSupersetOf(files));
  }
  ASSERT_FALSE(has_deleted);
  ASSERT_TRUE(manifest->WriteAt(before, std::string(manifest->Size().value() - before, '\0')).ok());

  cluster_->node(ill_).MakeCheckpoint([](const auto& made) {
    EXPECT_THAT(made.status().ToString(), ::testing::HasSubstr("has lost its newest records"));
  });
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, AReadThatMeetsDamageBeginsTheRepair) {
  Start(3, /*drop_log=*/true, WithoutChecks());
  Flip(ill_, ".sst");
  etcdserverpb::RangeRequest all;
  all.set_key("k");
  all.set_range_end("l");
  ASSERT_TRUE(absl::IsDataLoss(cluster_->Call(ill_, "/etcdserverpb.KV/Range", all).status));
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, AStateThatOnlyItsSourceConfirmsIsRejected) {
  Start(3, /*drop_log=*/true, WithoutChecks());
  Tamper((leader_ + 2) % 3);
  ASSERT_TRUE(cluster_->Put(leader_, "k8", "x").ok());
  RestartWith(ill_, "pointer");
  ASSERT_TRUE(
      cluster_->RunUntil([&] { return cluster_->LogLines(ill_, "do not confirm").size() > 1; }));
  EXPECT_TRUE(cluster_->node(ill_).OutOfService());
}

TEST_F(StoreRepairTest, TheTablesOfAStoreWithoutItsFileCurrentAreNotDeleted) {
  Start(1);
  cluster_->member(0).Crash();
  storage::FaultyFileSystem& disk = cluster_->member(0).disk();
  const std::string dir = storage::GenerationDir(Root(0), 1);
  const auto tables = [&] {
    std::vector<std::string> names = disk.List(dir).value();
    std::erase_if(names, [](const std::string& name) { return !name.ends_with(".sst"); });
    return names;
  };
  const std::vector<std::string> before = tables();
  ASSERT_TRUE(disk.Remove(dir + "/CURRENT").ok());
  EXPECT_FALSE(cluster_->member(0).Start().ok());
  EXPECT_EQ(tables(), before);
}

TEST_F(StoreRepairTest, AnAlarmThatAnOperatorRaisesReplacesTheStore) {
  Start(3);
  SetAlarm(ill_, true);
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, ADisarmedAlarmEndsARepairThatCannotSucceed) {
  Start(1);
  SetAlarm(0, true);
  ASSERT_TRUE(
      cluster_->RunUntil([&] { return !cluster_->LogLines(0, "cannot be repaired").empty(); }));
  SetAlarm(0, false);
  ASSERT_TRUE(cluster_->RunUntil([&] { return !cluster_->node(0).OutOfService(); }));
  EXPECT_EQ(cluster_->Get(0, "k7"), value_);
}

TEST_F(StoreRepairTest, ALeaderThatDiffersReturns) {
  Start(3);
  Tamper(leader_);
  ExpectRepair(leader_);
}

TEST_F(StoreRepairTest, DamageThatIsFoundAtTheStartIsRepaired) {
  for (const char* kind : {"pointer", "CURRENT", "MANIFEST", ".sst"}) {
    SCOPED_TRACE(kind);
    Start(3);
    ASSERT_NO_FATAL_FAILURE(RestartWith(ill_, kind));
    ASSERT_NO_FATAL_FAILURE(ExpectRepair(ill_));
  }
}

TEST_F(StoreRepairTest, TheStoreOfAnotherClusterIsNeverServed) {
  Start(3);
  storage::FaultyFileSystem foreign([] { return 1; });
  cluster_->member(ill_).Crash();
  sim::CopyDirectory(cluster_->member(ill_).disk(), Root(ill_), foreign, "/db");
  server::NodeOptions options = NodeCluster::SmallOptions();
  options.initial_cluster_token = "another";
  Start(3, /*drop_log=*/true, options);
  cluster_->member(ill_).Crash();
  sim::CopyDirectory(foreign, "/db", cluster_->member(ill_).disk(), Root(ill_));
  ASSERT_EQ(cluster_->member(ill_).Start(), absl::OkStatus());
  EXPECT_TRUE(cluster_->node(ill_).OutOfService());
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, AMemberWhoseDirectoryIsDeletedStops) {
  Start(1, /*drop_log=*/false);
  cluster_->RunFor(std::chrono::seconds(1));
  ASSERT_TRUE(cluster_->member(0).disk().RemoveAll(cluster_->member(0).options().data_dir).ok());
  ASSERT_TRUE(cluster_->RunUntil([&] { return !cluster_->fatals().empty(); }));
  EXPECT_THAT(cluster_->fatals()[0], ::testing::HasSubstr("was deleted"));
}

TEST_F(StoreRepairTest, AMemberThatAlsoLagsReceivesTheStateOnce) {
  Start(3);
  cluster_->member(ill_).Crash();
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(cluster_->Put(leader_, "later", value_).ok());
  RestartWith(ill_, "pointer");
  ASSERT_NO_FATAL_FAILURE(ExpectRepair(ill_));
  EXPECT_EQ(cluster_->node(ill_).counters().snapshots_installed, 1U);
  EXPECT_THAT(cluster_->LogLines(ill_, "cannot be repaired"), ::testing::IsEmpty());
  size_t sent = 0;
  for (size_t i = 0; i < 3; ++i) sent += cluster_->LogLines(i, "sent database snapshot").size();
  EXPECT_EQ(sent, 1U);
}

TEST_F(StoreRepairTest, AnInterruptedTransferResumesFromTheSamePeer) {
  server::NodeOptions options = NodeCluster::SmallOptions();
  options.snapshot_bytes_per_second = 12 << 10;
  options.snapshot_chunk_bytes = 1 << 10;
  Start(3, /*drop_log=*/true, options);
  RestartWith(ill_, "pointer");
  const auto received = [&] { return cluster_->node(ill_).status().snapshot_received_bytes; };
  ASSERT_TRUE(cluster_->RunUntil([&] { return received() > 4000; }));
  for (size_t i = 0; i < 3; ++i)
    cluster_->network().LimitFrames(cluster_->member(i).id(), cluster_->member(ill_).id(), 500);
  ASSERT_TRUE(cluster_->Put(leader_, "meanwhile", "v").ok());
  cluster_->RunFor(std::chrono::seconds(5));
  const uint64_t before = received();
  cluster_->network().Heal();
  // The sender notices the lost chunks only by its timeout, after it has sent the rest.
  ASSERT_TRUE(cluster_->RunUntil([&] { return received() != before && received() > 0; },
                                 std::chrono::seconds(70)));
  EXPECT_GT(received(), before);
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, TwoMembersWithoutAStoreTakeTheStateOfTheThird) {
  Start(3);
  RestartWith(leader_, "pointer");
  RestartWith(ill_, "pointer");
  ExpectRepair(leader_);
  ExpectRepair(ill_);
}

TEST_F(StoreRepairTest, ThreeMembersWithoutAStoreServeNothingAndNameTheBackup) {
  Start(3);
  for (size_t i = 0; i < 3; ++i) RestartWith(i, "pointer");
  cluster_->RunFor(std::chrono::seconds(15));
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_TRUE(cluster_->node(i).OutOfService());
    EXPECT_THAT(cluster_->LogLines(i, "kvd snapshot restore"), ::testing::SizeIs(1));
  }
}

TEST_F(StoreRepairTest, AnOnlyMemberRebuildsItsStoreFromACompleteLog) {
  Start(1, /*drop_log=*/false);
  RestartWith(0, "pointer");
  ExpectRepair(0);
}

TEST_F(StoreRepairTest, AnOnlyMemberWithoutACompleteLogDoesNotStart) {
  Start(1);
  cluster_->member(0).Crash();
  Flip(0, "pointer");
  EXPECT_TRUE(absl::IsDataLoss(cluster_->member(0).Start()));
}

TEST_F(StoreRepairTest, TheFourthDamageKeepsAMemberOutAlsoAfterARestart) {
  Start(3);
  for (size_t count = 1; count <= 3; ++count) {
    RestartWith(ill_, "pointer");
    ASSERT_NO_FATAL_FAILURE(ExpectRepair(ill_, count));
  }
  Tamper(ill_);
  ASSERT_TRUE(cluster_->RunUntil([&] { return !cluster_->LogLines(ill_, "stays out").empty(); }));
  cluster_->RunFor(std::chrono::seconds(1));
  cluster_->member(ill_).Crash();
  ASSERT_EQ(cluster_->member(ill_).Start(), absl::OkStatus());
  cluster_->RunFor(std::chrono::seconds(15));
  EXPECT_TRUE(cluster_->node(ill_).repair_status().stays_out);
}

TEST_F(StoreRepairTest, APowerLossAtAnyPointOfARepairIsSurvived) {
  for (uint64_t changes = 0; changes < 150; changes += 15) {
    SCOPED_TRACE(changes);
    Start(3);
    RestartWith(ill_, "pointer");
    SimMember& member = cluster_->member(ill_);
    member.disk().CutPowerAfter(changes);
    cluster_->RunUntil([&] { return member.disk().power_is_cut(); }, std::chrono::seconds(3));
    member.PowerLoss();
    ASSERT_EQ(member.Start(), absl::OkStatus());
    ASSERT_TRUE(cluster_->RunUntil([&] { return !cluster_->node(ill_).OutOfService(); }));
    EXPECT_EQ(cluster_->Get(ill_, "k7"), value_);
  }
}

}  // namespace
}  // namespace keelson::testing
