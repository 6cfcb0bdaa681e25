// Users, roles and rights as the log's entries meet them.
#include <gtest/gtest.h>

#include "proto/etcd/rpc.pb.h"
#include "proto/keelson/entry.pb.h"
#include "server/access/auth_errors.h"
#include "storage/mvcc/apply_batch.h"
#include "tests/apply/state_machine.h"

namespace keelson::server {
namespace {

using v1::AuthChange;
using v1::LogEntry;

class RightsInTheLogTest : public ::testing::Test {
 protected:
  absl::Status Apply(const LogEntry& entry) { return machine_.ApplyEntry(entry).status; }

  // As the user `name`, who was recognised just now.
  LogEntry By(const std::string& name) {
    LogEntry entry;
    entry.mutable_caller()->set_user(name);
    entry.mutable_caller()->set_revision(machine_.access().revision());
    return entry;
  }
  absl::Status PutBy(const std::string& name, const std::string& key, int64_t lease = 0,
                     bool previous = false) {
    LogEntry entry = By(name);
    entry.mutable_put()->set_key(key);
    entry.mutable_put()->set_lease(lease);
    entry.mutable_put()->set_prev_kv(previous);
    return Apply(entry);
  }
  absl::Status Change(const std::function<void(AuthChange*)>& fill) {
    LogEntry entry = By("root");
    fill(entry.mutable_auth_change());
    return Apply(entry);
  }
  void AddUser(const std::string& name) {
    ASSERT_EQ(Change([&](AuthChange* c) { c->mutable_user_add()->set_name(name); }),
              absl::OkStatus());
  }
  absl::Status Grant(const std::string& user, const std::string& role) {
    return Change([&](AuthChange* c) {
      c->mutable_user_grant_role()->set_user(user);
      c->mutable_user_grant_role()->set_role(role);
    });
  }
  absl::Status Allow(const std::string& role, authpb::Permission::Type type, const std::string& key,
                     const std::string& end) {
    return Change([&](AuthChange* c) {
      auto* const grant = c->mutable_role_grant_permission();
      grant->set_name(role);
      grant->mutable_perm()->set_permtype(type);
      grant->mutable_perm()->set_key(key);
      grant->mutable_perm()->set_range_end(end);
    });
  }
  // Users root and ann, who may write /a/ and read nothing.
  void SetUp() override {
    AddUser("root");
    AddUser("ann");
    ASSERT_EQ(Grant("root", "root"), absl::OkStatus());
    ASSERT_EQ(Change([](AuthChange* c) { c->mutable_role_add()->set_name("writer"); }),
              absl::OkStatus());
    ASSERT_EQ(Allow("writer", authpb::Permission::WRITE, "/a/", "/a0"), absl::OkStatus());
    ASSERT_EQ(Grant("ann", "writer"), absl::OkStatus());
    ASSERT_EQ(Change([](AuthChange* c) { c->mutable_enable(); }), absl::OkStatus());
  }

  // As a host of the cluster.
  absl::Status PutByHost(const std::string& host, const std::string& role, const std::string& key,
                         const std::string& value = "") {
    LogEntry entry;
    entry.mutable_caller()->set_identity(host);
    entry.mutable_caller()->set_role(role);
    entry.mutable_put()->set_key(key);
    entry.mutable_put()->set_value(value);
    return Apply(entry);
  }

  StateMachine machine_;
};

TEST_F(RightsInTheLogTest, WhoAskedBeforeAuthenticationWasOnIsNobodyAfterIt) {
  LogEntry entry;
  entry.mutable_put()->set_key("/a/1");
  EXPECT_EQ(Apply(entry), errors::UserNameEmpty());
  entry.mutable_caller()->set_member(true);
  EXPECT_EQ(Apply(entry), absl::OkStatus());
}

TEST_F(RightsInTheLogTest, RightIsThatOfTheEntrysPlaceInTheLog) {
  LogEntry on_its_way = By("ann");
  on_its_way.mutable_put()->set_key("/a/1");
  EXPECT_EQ(Apply(on_its_way), absl::OkStatus());
  ASSERT_EQ(Change([](AuthChange* c) {
              c->mutable_user_revoke_role()->set_name("ann");
              c->mutable_user_revoke_role()->set_role("writer");
            }),
            absl::OkStatus());
  EXPECT_EQ(Apply(on_its_way), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, EachPutOfAnEntryNeedsItsOwnPermission) {
  LogEntry entry = By("ann");
  for (const char* key : {"/a/1", "/b/1", "/a/2"}) entry.add_puts()->set_key(key);
  const ApplyResult result = machine_.ApplyEntry(entry);
  ASSERT_EQ(result.parts.size(), 3);
  EXPECT_EQ(result.parts[0].status, absl::OkStatus());
  EXPECT_EQ(result.parts[1].status, errors::PermissionDenied());
  EXPECT_EQ(result.parts[2].status, absl::OkStatus());
}

TEST_F(RightsInTheLogTest, NewPasswordEndsWhatWasAskedWithTheOldOne) {
  LogEntry on_its_way = By("ann");
  on_its_way.mutable_put()->set_key("/a/1");
  ASSERT_EQ(Change([](AuthChange* c) { c->mutable_user_change_password()->set_name("ann"); }),
            absl::OkStatus());
  EXPECT_EQ(Apply(on_its_way), errors::AuthRevisionOld());
}

TEST_F(RightsInTheLogTest, PreviousValueTakesTheRightToRead) {
  EXPECT_EQ(PutBy("ann", "/a/1"), absl::OkStatus());
  EXPECT_EQ(PutBy("ann", "/a/1", 0, true), errors::PermissionDenied());
  EXPECT_EQ(PutBy("ann", "/b"), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, LeaseWithAForeignKeyIsNeitherTakenNorEnded) {
  LogEntry grant = By("ann");
  grant.mutable_lease_grant()->set_id(7);
  grant.mutable_lease_grant()->set_ttl(60);
  ASSERT_EQ(Apply(grant), absl::OkStatus());
  EXPECT_EQ(PutBy("ann", "/a/1", 7), absl::OkStatus());
  ASSERT_EQ(PutBy("root", "/b", 7), absl::OkStatus());
  EXPECT_EQ(PutBy("ann", "/a/2", 7), errors::PermissionDenied());
  LogEntry revoke = By("ann");
  revoke.mutable_lease_revoke()->set_id(7);
  EXPECT_EQ(Apply(revoke), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, TransactionIsLookedIntoAtAnyDepthAndInBothBranches) {
  LogEntry entry = By("ann");
  auto* inner = entry.mutable_txn();
  for (int depth = 0; depth < 3; ++depth) inner = inner->add_failure()->mutable_request_txn();
  inner->add_failure()->mutable_request_put()->set_key("/a/1");
  EXPECT_EQ(Apply(entry), absl::OkStatus());
  inner->add_success()->mutable_request_put()->set_key("/b");
  EXPECT_EQ(Apply(entry), errors::PermissionDenied());
  inner->clear_success();
  inner->add_compare()->set_key("/a/1");
  EXPECT_EQ(Apply(entry), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, RefusedWriteThatHasANameCanBeSentAgainOnceItIsAllowed) {
  LogEntry entry = By("ann");
  entry.mutable_put()->set_key("/b");
  entry.mutable_request_id()->set_id("0-x");
  EXPECT_EQ(Apply(entry), errors::PermissionDenied());
  ASSERT_EQ(Allow("writer", authpb::Permission::WRITE, "/b", ""), absl::OkStatus());
  EXPECT_EQ(Apply(entry), absl::OkStatus());
}

TEST_F(RightsInTheLogTest, LastOfRootCantBeTakenWhileItCounts) {
  EXPECT_EQ(Change([](AuthChange* c) { c->mutable_user_delete()->set_name("root"); }),
            errors::InvalidAuthManagement());
  EXPECT_EQ(Change([](AuthChange* c) {
              c->mutable_user_revoke_role()->set_name("root");
              c->mutable_user_revoke_role()->set_role("root");
            }),
            errors::InvalidAuthManagement());
  EXPECT_EQ(Change([](AuthChange* c) { c->mutable_disable(); }), absl::OkStatus());
  EXPECT_EQ(Change([](AuthChange* c) { c->mutable_user_delete()->set_name("root"); }),
            absl::OkStatus());
}

TEST_F(RightsInTheLogTest, HostWritesItsOwnKeysAlone) {
  EXPECT_EQ(PutByHost("h1", "host", "/keelson/hosts/h1/live"), absl::OkStatus());
  for (const char* key : {"/keelson/hosts/h10/live", "/keelson/hosts/h2/states/a", "/a/1",
                          "/keelson/allocations/h1/x", "/keelson/settings/h1"}) {
    EXPECT_EQ(PutByHost("h1", "host", key), errors::PermissionDenied()) << key;
  }
}

TEST_F(RightsInTheLogTest, HostTakesAFreeSubnetUnderItsOwnNameAndNobodyElses) {
  EXPECT_EQ(PutByHost("h1", "host", "/keelson/subnets/7", "h2"), errors::PermissionDenied());
  EXPECT_EQ(PutByHost("h1", "host", "/keelson/subnets/7", "h1"), absl::OkStatus());
  EXPECT_EQ(PutByHost("h2", "host", "/keelson/subnets/7", "h2"), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, ManagerPlacesContainersAsLongAsItIsTheScheduler) {
  const std::string allocation = "/keelson/allocations/h2/x";
  EXPECT_EQ(PutByHost("h1", "host", "/keelson/scheduler", "h1"), errors::PermissionDenied());
  EXPECT_EQ(PutByHost("m1", "manager", allocation), errors::PermissionDenied());
  EXPECT_EQ(PutByHost("m1", "manager", "/keelson/scheduler", "m1"), absl::OkStatus());
  EXPECT_EQ(PutByHost("m1", "manager", allocation), absl::OkStatus());
  EXPECT_EQ(PutByHost("m2", "manager", "/keelson/scheduler", "m2"), errors::PermissionDenied());
  LogEntry end = By("root");
  end.mutable_delete_range()->set_key("/keelson/scheduler");
  ASSERT_EQ(Apply(end), absl::OkStatus());
  EXPECT_EQ(PutByHost("m1", "manager", allocation), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, ProgramsOfAHostHaveTheRolesOfTheUserWithItsName) {
  AddUser("h1.host");
  ASSERT_EQ(Grant("h1.host", "writer"), absl::OkStatus());
  EXPECT_EQ(PutByHost("h1", "host", "/a/1"), absl::OkStatus());
  EXPECT_EQ(PutByHost("h1", "manager", "/a/1"), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, TheLimitOfWorkNeverTurnsAManagersWriteIntoARefusal) {
  AddUser("m1.manager");
  ASSERT_EQ(Allow("writer", authpb::Permission::READWRITE, "/b", "/c"), absl::OkStatus());
  ASSERT_EQ(Grant("m1.manager", "writer"), absl::OkStatus());
  LogEntry entry;
  entry.mutable_caller()->set_identity("m1");
  entry.mutable_caller()->set_role("manager");
  entry.mutable_v2_write()->set_path("/b");
  int applied = 0;
  for (uint64_t limit = 1; limit < 1000; ++limit) {
    const auto batch = machine_.store().NewBatch();
    batch->LimitWork(limit);
    if (storage::IsTooMuchWork(machine_.applier().Apply(entry, true, *batch).status)) continue;
    ASSERT_GT(batch->revision(), machine_.store().revision()) << "limit " << limit;
    ++applied;
  }
  EXPECT_GT(applied, 0);
}

TEST_F(RightsInTheLogTest, TheLimitOfWorkNeverHidesAKeyFromAManagersPattern) {
  AddUser("m1.manager");
  ASSERT_EQ(Grant("m1.manager", "writer"), absl::OkStatus());
  ASSERT_EQ(PutByHost("m1", "manager", "/a/1"), absl::OkStatus());
  LogEntry entry;
  entry.mutable_caller()->set_identity("m1");
  entry.mutable_caller()->set_role("manager");
  entry.mutable_delete_range()->set_keelson_glob("/a/*");
  int applied = 0;
  for (uint64_t limit = 1; limit < 100; ++limit) {
    const auto batch = machine_.store().NewBatch();
    batch->LimitWork(limit);
    if (storage::IsTooMuchWork(machine_.applier().Apply(entry, true, *batch).status)) continue;
    ASSERT_GT(batch->revision(), machine_.store().revision()) << "limit " << limit;
    ++applied;
  }
  EXPECT_GT(applied, 0);
}

TEST_F(RightsInTheLogTest, AllOfItIsThereAgainAfterAStart) {
  const uint64_t revision = machine_.access().revision();
  machine_.Reopen();
  EXPECT_TRUE(machine_.access().enabled());
  EXPECT_EQ(machine_.access().revision(), revision);
  EXPECT_EQ(PutBy("ann", "/a/1"), absl::OkStatus());
  EXPECT_EQ(PutBy("ann", "/b"), errors::PermissionDenied());
}

TEST_F(RightsInTheLogTest, FromVersionSevenADeployerOnlyAddsFiles) {
  ASSERT_EQ(Allow("writer", authpb::Permission::WRITE, "/keelson/files/", "/keelson/files0"),
            absl::OkStatus());
  const std::string file = "/keelson/files/" + std::string(64, 'a');
  LogEntry deletion = By("ann");
  deletion.mutable_delete_range()->set_key("/keelson/files/");
  deletion.mutable_delete_range()->set_range_end("/keelson/files0");
  LogEntry change = By("ann");
  change.mutable_put()->set_key(file + "/0");
  change.mutable_put()->set_value("other");
  for (const uint32_t version : {6, 7}) {
    LogEntry raise;
    raise.mutable_cluster_version()->set_version(version);
    ASSERT_EQ(Apply(raise), absl::OkStatus());
    for (const char* name : {"/used", "/0", "/used", "/0"})
      EXPECT_EQ(PutBy("ann", file + name), absl::OkStatus());
    const absl::Status expected = version < 7 ? absl::OkStatus() : errors::PermissionDenied();
    EXPECT_EQ(Apply(change), expected);
    EXPECT_EQ(PutBy("ann", file + "/1"), expected);
    EXPECT_EQ(PutBy("ann", "/keelson/files/_/alerts/a"), expected);
    EXPECT_EQ(Apply(deletion), expected);
  }
  EXPECT_EQ(PutBy("ann", file + "/0", 7), errors::PermissionDenied()) << "a lease would delete it";
  LogEntry revert = By("ann");
  revert.mutable_revert()->mutable_request()->set_prefix(file + "/");
  EXPECT_EQ(Apply(revert), errors::PermissionDenied());
  deletion.mutable_caller()->set_user("root");
  EXPECT_EQ(Apply(deletion), absl::OkStatus());
}

TEST_F(RightsInTheLogTest, ADeployerReplacesWrongBytesOnlyByThoseOfTheDigest) {
  ASSERT_EQ(Allow("writer", authpb::Permission::WRITE, "/keelson/files/", "/keelson/files0"),
            absl::OkStatus());
  LogEntry raise;
  raise.mutable_cluster_version()->set_version(7);
  ASSERT_EQ(Apply(raise), absl::OkStatus());
  const auto put = [this](const std::string& part, const std::string& value) {
    LogEntry entry = By("ann");
    // The SHA-256 of "text".
    entry.mutable_put()->set_key(
        "/keelson/files/982d9e3eb996f559e633f4d194def3761d909f5a3b647d1a851fead67c32c9d1/" + part);
    entry.mutable_put()->set_value(value);
    return Apply(entry).ok();
  };
  EXPECT_FALSE(put("0", std::string(1'000'001, 'x')));
  ASSERT_TRUE(put("0", std::string(1'000'000, 'x')) && put("1", "x"));
  EXPECT_FALSE(put("1", ""));
  EXPECT_TRUE(put("0", "text"));
  EXPECT_TRUE(put("1", ""));
  EXPECT_FALSE(put("0", "next") || put("0", "") || put("1", "x"));
}

TEST_F(RightsInTheLogTest, FromVersionSevenAHostWritesOnlyItsOwnOutputsBelowAnApplication) {
  for (const uint32_t version : {6, 7}) {
    LogEntry raise;
    raise.mutable_cluster_version()->set_version(version);
    ASSERT_EQ(Apply(raise), absl::OkStatus());
    EXPECT_EQ(PutByHost("h1", "host", "/keelson/apps/shop/outputs/h1/a").ok(), version == 7);
    for (const std::string rest : {"", "/wanted", "/outputs/h10/a", "/shares/outputs/h1/a"})
      EXPECT_EQ(PutByHost("h1", "host", "/keelson/apps/shop" + rest), errors::PermissionDenied());
  }
}

}  // namespace
}  // namespace keelson::server
