// The model itself, on the cases that etcd has got wrong.
#include "tests/rights/rights.h"

#include <gtest/gtest.h>

#include "proto/etcd/v3election.pb.h"
#include "tests/rights/key_ranges.h"

namespace keelson::rights {
namespace {

// NOLINTNEXTLINE(google-build-using-namespace): this file uses many of etcd's messages
using namespace etcdserverpb;
using authpb::Permission;

const std::string kOpenEnd(1, '\0');

TEST(KeyRangesTest, RangesThatTouchAllowTogetherWhatNoneAllowsAlone) {
  const std::vector<KeyRange> allowed = {RangeOf("f", "k"), RangeOf("a", "c"), RangeOf("c", "f")};
  EXPECT_TRUE(Covers(allowed, RangeOf("a", "k")));
  EXPECT_TRUE(Covers(allowed, RangeOf("b", "")));
  EXPECT_FALSE(Covers(allowed, RangeOf("a", "k\x01")));
  EXPECT_FALSE(Covers(allowed, RangeOf("a", kOpenEnd)));
  EXPECT_FALSE(Covers({RangeOf("a", "c"), RangeOf("d", "f")}, RangeOf("a", "f")));
}

TEST(KeyRangesTest, OnlyARangeWithoutAnEndAllowsAnother) {
  EXPECT_TRUE(Covers({RangeOf("a", "b"), RangeOf("b", kOpenEnd)}, RangeOf("a", kOpenEnd)));
  EXPECT_FALSE(Covers({RangeOf("a", "\xff\xff")}, RangeOf("a", kOpenEnd)));
}

class RightsTest : public ::testing::Test {
 protected:
  RightsTest() {
    AddUser("root", "root");
    AddUser("ann", "reads a");
    Grant("reads a", Permission::READ, "a", "b");
    Grant("reads a", Permission::WRITE, "w", "x");
    rights_.Take(AuthEnableRequest());
  }

  void AddUser(const std::string& name, const std::string& role) {
    AuthUserAddRequest user;
    user.set_name(name);
    rights_.Take(user);
    AuthUserGrantRoleRequest grant;
    grant.set_user(name);
    grant.set_role(role);
    rights_.Take(grant);
  }

  void Grant(const std::string& role, Permission::Type type, const std::string& key,
             const std::string& range_end) {
    AuthRoleGrantPermissionRequest grant;
    grant.set_name(role);
    grant.mutable_perm()->set_permtype(type);
    grant.mutable_perm()->set_key(key);
    grant.mutable_perm()->set_range_end(range_end);
    rights_.Take(grant);
  }

  Lacks LacksOf(const std::string& user, const google::protobuf::Message& request) {
    return rights_.LacksOf(user, request, [this] { return attached_; });
  }

  static PutRequest Put(const std::string& key) {
    PutRequest put;
    put.set_key(key);
    return put;
  }

  Rights rights_;
  Rights::Attached attached_;
};

TEST_F(RightsTest, NobodyMayDoNothingButProveWhoTheyAre) {
  EXPECT_EQ(LacksOf("", AuthenticateRequest()), Lacks{});
  EXPECT_EQ(LacksOf("", MemberListRequest()), Lacks{Lack::kName});
  EXPECT_EQ(LacksOf("who was deleted", Put("w")), (Lacks{Lack::kName, Lack::kKeys}));
}

TEST_F(RightsTest, WhereAuthenticationIsOffEverythingIsAllowed) {
  rights_.Take(AuthDisableRequest());
  EXPECT_EQ(LacksOf("", CompactionRequest()), Lacks{});
}

TEST_F(RightsTest, ATransactionNeedsTheRightsOfBothBranchesAtAnyDepth) {
  TxnRequest inner;
  *inner.add_failure()->mutable_request_put() = Put("not hers");
  TxnRequest txn;
  *txn.add_success()->mutable_request_put() = Put("w");
  EXPECT_EQ(LacksOf("ann", txn), Lacks{});
  *txn.add_failure()->mutable_request_txn() = inner;
  EXPECT_EQ(LacksOf("ann", txn), Lacks{Lack::kNestedKeys});
  EXPECT_EQ(LacksOf("root", txn), Lacks{});
}

TEST_F(RightsTest, ThePairThatAPutReplacesMustBeReadable) {
  PutRequest put = Put("w");
  put.set_prev_kv(true);
  EXPECT_EQ(LacksOf("ann", put), Lacks{Lack::kKeys});
  TxnRequest txn;
  *txn.add_success()->mutable_request_put() = put;
  EXPECT_EQ(LacksOf("ann", txn), Lacks{Lack::kPreviousPair});
}

TEST_F(RightsTest, WhoTiesAKeyToALeaseMustBeAllowedToWriteAllKeysOfIt) {
  PutRequest put = Put("w");
  put.set_lease(7);
  EXPECT_EQ(LacksOf("ann", put), Lacks{});
  attached_[7] = {"w1", "not hers"};
  EXPECT_EQ(LacksOf("ann", put), Lacks{Lack::kLeaseKeys});
  LeaseTimeToLiveRequest look;
  look.set_id(7);
  EXPECT_EQ(LacksOf("ann", look), Lacks{});
  look.set_keys(true);
  EXPECT_EQ(LacksOf("ann", look), Lacks{Lack::kLeaseKeys});
}

TEST_F(RightsTest, ALeaderThatProclaimsTiesItsKeyToTheLeaseAgain) {
  Grant("reads a", Permission::READWRITE, "e/", "e0");
  v3electionpb::ProclaimRequest proclaim;
  proclaim.mutable_leader()->set_key("e/7");
  proclaim.mutable_leader()->set_lease(7);
  EXPECT_EQ(LacksOf("ann", proclaim), Lacks{});
  attached_[7] = {"e/7", "not hers"};
  EXPECT_EQ(LacksOf("ann", proclaim), Lacks{Lack::kLeaseOfPut});
}

TEST_F(RightsTest, AWatchWithoutAnEndIsMoreThanOneOfItsFirstKey) {
  WatchCreateRequest watch;
  watch.set_key("a");
  EXPECT_EQ(LacksOf("ann", watch), Lacks{});
  watch.set_range_end(kOpenEnd);
  EXPECT_EQ(LacksOf("ann", watch), Lacks{Lack::kKeys});
}

TEST_F(RightsTest, OnlyOneselfAndOnesOwnRolesMayBeAskedAbout) {
  AuthUserGetRequest user;
  user.set_name("ann");
  AuthRoleGetRequest role;
  role.set_role("reads a");
  EXPECT_EQ(LacksOf("ann", user), Lacks{});
  EXPECT_EQ(LacksOf("ann", role), Lacks{});
  user.set_name("root");
  role.set_role("root");
  EXPECT_EQ(LacksOf("ann", user), Lacks{Lack::kRoot});
  EXPECT_EQ(LacksOf("ann", role), Lacks{Lack::kRoot});
}

TEST_F(RightsTest, ARoleThatIsDeletedIsNobodysAnyMore) {
  AuthRoleDeleteRequest gone;
  gone.set_role("reads a");
  rights_.Take(gone);
  EXPECT_EQ(LacksOf("ann", Put("w")), Lacks{Lack::kKeys});
  AuthRoleAddRequest again;
  again.set_name("reads a");
  rights_.Take(again);
  Grant("reads a", Permission::WRITE, "w", "x");
  EXPECT_EQ(LacksOf("ann", Put("w")), Lacks{Lack::kKeys});
}

}  // namespace
}  // namespace keelson::rights
