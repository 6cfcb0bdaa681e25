// Writers that send more than a disk takes are slowed down; memory and log stay bounded.
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/apply/errors.h"
#include "server/node/write_limits.h"
#include "tests/node/node_cluster.h"
#include "tests/node/open_call.h"

namespace keelson::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kLarge = 8000;

class WritePressureTest : public ::testing::Test {
 protected:
  static server::NodeOptions Tight() {
    server::NodeOptions options = NodeCluster::SmallOptions();
    options.append_window_bytes = 1 << 20;
    options.append_message_bytes = 128 << 10;
    return options;
  }

  void Start(size_t members) {
    cluster_ = std::make_unique<NodeCluster>(members, Tight());
    leader_ = cluster_->WaitForLeader();
    for (size_t i = 0; i < members; ++i) ASSERT_TRUE(cluster_->Put(i, "first", "v").ok());
  }

  // A client that puts `bytes` under one key after the other, `in_flight` at once.
  struct Writer {
    size_t member;
    size_t bytes;
    std::string prefix;
    std::vector<OpenCall> calls{};
    int done = 0;
  };
  void Put(Writer& writer) {
    etcdserverpb::PutRequest request;
    request.set_key(absl::StrCat(writer.prefix, writer.done + writer.calls.size()));
    request.set_value(std::string(writer.bytes, 'v'));
    writer.calls.emplace_back(*cluster_, writer.member, "/etcdserverpb.KV/Put", request);
  }
  void Step(Writer& writer, size_t in_flight) {
    std::erase_if(writer.calls, [&](const OpenCall& call) {
      if (!call.over()) return false;
      EXPECT_TRUE(call.status().ok()) << writer.prefix << ": " << call.status();
      ++writer.done;
      return true;
    });
    while (writer.calls.size() < in_flight) Put(writer);
  }

  // For so long; what was the most meanwhile.
  struct Most {
    uint64_t unflushed = 0;
    uint64_t log = 0;
  };
  Most Write(std::vector<Writer>& writers, size_t in_flight, Duration time) {
    std::vector<Most> most(cluster_->size());
    for (Duration passed{}; passed < time; passed += milliseconds(5)) {
      for (Writer& writer : writers) Step(writer, in_flight);
      cluster_->RunFor(milliseconds(5));
      for (size_t i = 0; i < cluster_->size(); ++i) {
        most[i].unflushed =
            std::max(most[i].unflushed, cluster_->node(i).store().unflushed_bytes());
        // For a member that receives a snapshot, the leader keeps as much log as the store has.
        const uint64_t kept =
            i == leader_ && cluster_->size() > 1 ? cluster_->node(i).store().disk_bytes() : 0;
        most[i].log = std::max(most[i].log + kept, LogBytes(i)) - kept;
      }
    }
    Most all;
    for (const Most& one : most) {
      all.unflushed = std::max(all.unflushed, one.unflushed);
      all.log = std::max(all.log, one.log);
    }
    return all;
  }
  uint64_t LogBytes(size_t index) {
    storage::FaultyFileSystem& disk = cluster_->member(index).disk();
    const std::string dir =
        storage::JoinPath(cluster_->member(index).options().data_dir, "member/wal");
    const auto names = disk.List(dir);
    if (!names.ok()) return 0;
    uint64_t total = 0;
    for (const std::string& name : *names) {
      const auto file = disk.Open(storage::JoinPath(dir, name), storage::OpenMode::kReadOnly);
      if (file.ok()) total += *(*file)->Size();
    }
    return total;
  }

  std::unique_ptr<NodeCluster> cluster_;
  size_t leader_ = 0;
  const server::WriteLimits limits_ =
      server::WriteLimits::For(Tight().append_window_bytes, Tight().flush_after_bytes);
};

TEST_F(WritePressureTest, OnASlowDiskWritersWaitAndNothingPilesUp) {
  Start(1);
  cluster_->member(0).SetSlowDisk(milliseconds(50));
  std::vector<Writer> writers = {{0, kLarge, "large/"}};
  const Most most = Write(writers, 150, seconds(10));
  EXPECT_LE(most.unflushed, limits_.all_unflushed + (64 << 10));
  EXPECT_LE(most.log, 8 * limits_.all_unflushed) << "what is kept for others is in it";
  EXPECT_GT(writers[0].done, 500);
  for (const int i : {0, 100, writers[0].done - 1}) {
    EXPECT_EQ(cluster_->Get(0, absl::StrCat("large/", i)).size(), kLarge) << i;
  }
}

TEST_F(WritePressureTest, ASlowFollowerCollectsNoLogWithoutABound) {
  Start(3);
  const size_t slow = (leader_ + 1) % 3;
  cluster_->member(slow).SetSlowDisk(milliseconds(100));
  std::vector<Writer> writers = {{leader_, kLarge, "large/"}, {slow, kLarge, "slow/"}};
  const Most most = Write(writers, 30, milliseconds(200));
  EXPECT_LE(most.unflushed, limits_.all_unflushed + (64 << 10));
  EXPECT_LE(most.log, 8 * limits_.all_unflushed);
  cluster_->member(slow).SetSlowDisk({});
  writers[0].calls.clear();
  writers[1].calls.clear();
  EXPECT_TRUE(cluster_->WaitForRest());
}

TEST_F(WritePressureTest, SmallWritesDoNotWaitForLargeOnes) {
  Start(1);
  cluster_->member(0).SetSlowDisk(milliseconds(20));
  std::vector<Writer> writers = {{0, kLarge, "large/"}};
  Write(writers, 200, seconds(1));
  const Outcome small = cluster_->Put(0, "small", "x");
  ASSERT_TRUE(small.ok()) << small.status;
  EXPECT_LT(small.took, milliseconds(200));
  EXPECT_TRUE(cluster_->Delete(0, "large/0").ok());
  EXPECT_TRUE(cluster_->Compact(0, 3).ok());
}

// What it sent to its log while it was alone is gone, and counts no more.
TEST_F(WritePressureTest, ALeaderThatWasCutOffAndLeadsAgainTakesLargeWrites) {
  Start(3);
  const size_t old = leader_;
  for (size_t i = 0; i < 3; ++i) {
    if (i == old) continue;
    cluster_->network().Cut(cluster_->member(old).id(), cluster_->member(i).id());
    cluster_->network().Cut(cluster_->member(i).id(), cluster_->member(old).id());
  }
  std::vector<Writer> writers = {{old, kLarge, "lost/"}};
  while (writers[0].calls.size() < 200) Put(writers[0]);
  const auto other_leads = [&] {
    for (size_t i = 0; i < 3; ++i) {
      if (i != old && cluster_->node(i).status().is_leader) leader_ = i;
    }
    return leader_ != old;
  };
  ASSERT_TRUE(cluster_->RunUntil(other_leads));
  cluster_->RunFor(seconds(8));
  for (const OpenCall& call : writers[0].calls) EXPECT_TRUE(call.over());
  cluster_->network().Heal();
  ASSERT_TRUE(cluster_->WaitForRest());
  ASSERT_TRUE(cluster_->node(leader_).TransferLeadership(cluster_->member(old).id()).ok());
  ASSERT_TRUE(cluster_->RunUntil([&] { return cluster_->node(old).status().is_leader; }));
  const Outcome put = cluster_->Put(old, "large", std::string(kLarge, 'v'));
  EXPECT_TRUE(put.ok()) << put.status;
  EXPECT_LT(put.took, milliseconds(100));
}

TEST_F(WritePressureTest, WritesThatWaitGoToTheNextLeader) {
  Start(3);
  for (size_t i = 0; i < 3; ++i) cluster_->member(i).SetSlowDisk(milliseconds(20));
  std::vector<Writer> writers = {{leader_, kLarge, "a/"}, {(leader_ + 1) % 3, kLarge, "b/"}};
  Write(writers, 100, seconds(1));
  const size_t next = (leader_ + 1) % 3;
  ASSERT_TRUE(cluster_->node(leader_).TransferLeadership(cluster_->member(next).id()).ok());
  Write(writers, 100, seconds(3));
  EXPECT_TRUE(cluster_->node(next).status().is_leader);
  EXPECT_GT(writers[0].done, 200);
  EXPECT_GT(writers[1].done, 200);
}

// The disk of the log is a good one, that of the store hangs.
TEST_F(WritePressureTest, ALeaderWhoseFlushNeverEndsHandsOver) {
  Start(3);
  const size_t hangs = leader_;
  cluster_->member(hangs).SetSlowDisk(std::chrono::hours(1000));
  OpenCall snapshot(*cluster_, hangs, "/etcdserverpb.Maintenance/Snapshot",
                    etcdserverpb::SnapshotRequest(), {{"keelson-snapshot-format", "archive"}});
  cluster_->RunFor(milliseconds(1));  // it begins with a flush
  cluster_->member(hangs).SetSlowDisk({});
  std::vector<Writer> writers = {{(hangs + 1) % 3, kLarge, "large/"}};
  while (writers[0].calls.size() < 100) Put(writers[0]);
  ASSERT_TRUE(
      cluster_->RunUntil([&] { return !cluster_->node(hangs).status().is_leader; }, seconds(30)));
  leader_ = (hangs + 1) % 3;
  const Outcome put = cluster_->Put(leader_, "large", std::string(kLarge, 'v'));
  EXPECT_TRUE(put.ok()) << put.status;
}

TEST_F(WritePressureTest, MembersWhoseFlushesAllHangDoNotElectWithoutAPause) {
  Start(3);
  std::vector<OpenCall> snapshots;
  for (size_t i = 0; i < 3; ++i) {
    cluster_->member(i).SetSlowDisk(std::chrono::hours(1000));
    snapshots.push_back(OpenCall(*cluster_, i, "/etcdserverpb.Maintenance/Snapshot",
                                 etcdserverpb::SnapshotRequest(),
                                 {{"keelson-snapshot-format", "archive"}}));
    cluster_->RunFor(milliseconds(1));
    cluster_->member(i).SetSlowDisk({});
  }
  Writer writer{leader_, kLarge, "large/"};
  while (writer.calls.size() < 100) Put(writer);
  const auto before = cluster_->node(0).status().leader_changes;
  cluster_->RunFor(35 * Tight().election_timeout);
  EXPECT_GT(cluster_->node(0).status().leader_changes, before);
  EXPECT_LE(cluster_->node(0).status().leader_changes, before + 3);
}

TEST_F(WritePressureTest, OnlyWhereTooMuchWaitsItIsRefused) {
  Start(1);
  cluster_->member(0).SetSlowDisk(seconds(100));
  std::vector<Writer> writers = {{0, 60'000, "large/"}};
  while (writers[0].calls.size() * 60'000 < limits_.waiting / 4 * 3 - 120'000) Put(writers[0]);
  cluster_->RunFor(milliseconds(1));
  for (const OpenCall& call : writers[0].calls) ASSERT_FALSE(call.over()) << call.status();
  Put(writers[0]);
  Put(writers[0]);
  cluster_->RunFor(milliseconds(1));
  ASSERT_TRUE(writers[0].calls.back().over());
  EXPECT_EQ(writers[0].calls.back().status(), server::errors::TooManyRequests());
}

}  // namespace
}  // namespace keelson::testing
