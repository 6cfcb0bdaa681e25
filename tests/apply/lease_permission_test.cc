// A put on a lease needs the permission to write all keys of that lease.
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "absl/strings/str_cat.h"
#include "proto/keelson/cluster_keys.h"
#include "server/access/auth_errors.h"
#include "storage/mvcc/apply_batch.h"
#include "tests/apply/state_machine.h"

namespace keelson::server {
namespace {

class LeasePermissionTest : public ::testing::Test {
 protected:
  // The user "app" may write the keys that begin with b, d or e.
  void SetUp() override {
    for (const char* name : {"root", "app"}) {
      Change([name](auto& change) { change.mutable_user_add()->set_name(name); });
      Change([name](auto& change) { change.mutable_role_add()->set_name(name); });
      Change([name](auto& change) {
        change.mutable_user_grant_role()->set_user(name);
        change.mutable_user_grant_role()->set_role(name);
      });
    }
    for (const auto& range : {std::pair("b", "c"), std::pair("d", "f")}) {
      Change([&range](auto& change) {
        auto* const grant = change.mutable_role_grant_permission();
        grant->set_name("app");
        grant->mutable_perm()->set_permtype(authpb::Permission::READWRITE);
        grant->mutable_perm()->set_key(range.first);
        grant->mutable_perm()->set_range_end(range.second);
      });
    }
    batch_ = nullptr;
    for (const int64_t id : {-1, 1, 2}) {
      etcdserverpb::LeaseGrantRequest grant;
      grant.set_id(id);
      grant.set_ttl(100);
      ASSERT_TRUE(machine_.Apply(grant).status.ok());
    }
    Change([](auto& change) { change.mutable_enable(); });
  }

  void Change(const std::function<void(v1::AuthChange&)>& fill) {
    v1::LogEntry entry;
    fill(*entry.mutable_auth_change());
    entry.mutable_caller()->set_member(true);
    batch_ = nullptr;
    ASSERT_EQ(machine_.ApplyEntry(entry).status, absl::OkStatus());
    batch_ = machine_.store().NewBatch();
  }

  absl::Status Put(const std::string& user, const std::string& key, int64_t lease) {
    v1::LogEntry entry;
    entry.mutable_caller()->set_user(user);
    entry.mutable_caller()->set_revision(machine_.access().revision());
    entry.mutable_put()->set_key(key);
    entry.mutable_put()->set_lease(lease);
    return machine_.applier().Apply(entry, false, *batch_).status;
  }

  void Commit() {
    raft::EntryId next = machine_.store().applied();
    next.index = raft::Index(next.index.value() + 1);
    ASSERT_TRUE(batch_->Commit(next, std::nullopt).ok());
    batch_ = nullptr;
    batch_ = machine_.store().NewBatch();
  }

  StateMachine machine_;
  std::unique_ptr<storage::ApplyBatch> batch_;
};

TEST_F(LeasePermissionTest, TheWorkOfAPutDoesNotGrowWithTheLease) {
  std::vector<uint64_t> work;
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 50; ++i) {
      ASSERT_EQ(Put("app", absl::StrCat(i % 2 == 0 ? "b" : "d", round, "/", i), 1),
                absl::OkStatus());
    }
    work.push_back(batch_->work());
    Commit();
  }
  EXPECT_LE(work.back(), work[1]);
}

TEST_F(LeasePermissionTest, APutIsRefusedExactlyIfTheLeaseHasAKeyThatTheUserMayNotWrite) {
  const int seed = ::testing::UnitTest::GetInstance()->random_seed();
  SCOPED_TRACE(absl::StrCat("--gtest_random_seed=", seed));
  std::mt19937 random(static_cast<uint32_t>(seed));
  const std::vector<std::string> keys = {"a", "b", "bz", "c", "d", "e", "ez", "f"};
  std::map<std::string, int64_t> leases;
  for (int step = 0; step < 1000; ++step) {
    const std::string& key = keys[random() % keys.size()];
    leases[key] = static_cast<int64_t>(random() % 4) - 1;
    ASSERT_EQ(Put("root", key, leases[key]), absl::OkStatus());
    if (random() % 4 == 0) Commit();
    for (const int64_t lease : {-1, 1, 2}) {
      const bool foreign = leases["a"] == lease || leases["c"] == lease || leases["f"] == lease;
      ASSERT_EQ(Put("app", "dd", lease), foreign ? errors::PermissionDenied() : absl::OkStatus());
    }
  }
}

TEST_F(LeasePermissionTest, AClaimOfAnotherHostIsFoundEvenInsideAPermittedRange) {
  Change([](auto& change) { change.mutable_user_add()->set_name("h1.host"); });
  Change([](auto& change) {
    change.mutable_user_grant_role()->set_user("h1.host");
    change.mutable_user_grant_role()->set_role("app");
  });
  Change([](auto& change) {
    auto* const grant = change.mutable_role_grant_permission();
    grant->set_name("app");
    grant->mutable_perm()->set_permtype(authpb::Permission::READWRITE);
    grant->mutable_perm()->set_key("/");
    grant->mutable_perm()->set_range_end("0");
  });
  v1::LogEntry entry;
  entry.mutable_caller()->set_identity("h1");
  entry.mutable_caller()->set_role("host");
  entry.mutable_put()->set_key("/a");
  entry.mutable_put()->set_lease(1);
  ASSERT_EQ(machine_.applier().Apply(entry, false, *batch_).status, absl::OkStatus());
  ASSERT_EQ(Put("root", std::string(cluster_keys::kSubnets) + "1", 1), absl::OkStatus());
  EXPECT_EQ(machine_.applier().Apply(entry, false, *batch_).status, errors::PermissionDenied());
}

}  // namespace
}  // namespace keelson::server
