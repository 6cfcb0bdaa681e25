// Times, authors and reverts in the state machine.
#include <gtest/gtest.h>

#include <map>
#include <string>

#include "absl/strings/str_cat.h"
#include "server/apply/errors.h"
#include "server/apply/revert.h"
#include "storage/mvcc/revision_at.h"
#include "tests/apply/state_machine.h"

namespace keelson::server {
namespace {

class HistoryTest : public testing::Test {
 protected:
  using Outcome = storage::RevisionAtTime::Outcome;
  using Values = std::map<std::string, std::string>;

  void Write(int64_t time_ms) {
    entry_.set_time_ms(time_ms);
    EXPECT_EQ(machine_.ApplyEntry(entry_).status, absl::OkStatus());
    entry_.Clear();
  }
  void Upgrade(int64_t time_ms = 1000) {
    entry_.mutable_cluster_version()->set_version(kHistoryVersion);
    Write(time_ms);
  }
  int64_t PutAt(int64_t time_ms, const std::string& key = "k", const std::string& value = "v",
                int64_t lease = 0) {
    entry_.mutable_put()->set_key(key);
    entry_.mutable_put()->set_value(value);
    entry_.mutable_put()->set_lease(lease);
    Write(time_ms);
    return machine_.store().revision();
  }
  void CompactAt(int64_t time_ms, int64_t revision) {
    entry_.mutable_compact()->set_revision(revision);
    Write(time_ms);
  }
  void GrantLease(int64_t id) {
    entry_.mutable_lease_grant()->set_id(id);
    entry_.mutable_lease_grant()->set_ttl(60);
    Write(0);
  }
  void ExpireLease(int64_t id) {
    entry_.mutable_caller()->set_member(true);
    entry_.mutable_lease_expire()->add_id(id);
    Write(0);
  }
  storage::Stamp StampOf(int64_t revision) {
    return machine_.store().View()->StampOf(revision).value();
  }
  storage::RevisionAtTime At(int64_t time_ms) {
    return storage::FindRevisionAt(*machine_.store().View(), time_ms).value();
  }
  Applied<v1::RevertResponse> RevertTo(int64_t revision, const std::string& prefix = "a/") {
    request_.set_prefix(prefix);
    request_.set_revision(revision);
    v1::LogEntry entry = entry_;
    *entry.mutable_revert()->mutable_request() = request_;
    return machine_.Apply<v1::RevertResponse>(entry);
  }
  Values Contents() {
    Values values;
    const auto pairs = machine_.store().NewBatch()->Range(storage::KeyRange::All());
    for (const auto& pair : pairs.value()) {
      values[std::string(pair->key)] =
          std::string(pair->value) + (pair->lease == 0 ? "" : absl::StrCat("@", pair->lease));
    }
    return values;
  }

  StateMachine machine_;
  v1::LogEntry entry_;         // The next entry.
  v1::RevertRequest request_;  // The options of the next revert.
};

TEST_F(HistoryTest, RevisionsBeforeTheUpgradeHaveNoTime) {
  const int64_t old = PutAt(500);
  EXPECT_EQ(At(600).outcome, Outcome::kNotRecorded);
  Upgrade(1000);
  EXPECT_EQ(StampOf(PutAt(2000)).time_ms, 2000);
  EXPECT_EQ(StampOf(old).time_ms, 0);
  EXPECT_EQ(At(999).outcome, Outcome::kNotRecorded);
  EXPECT_EQ(At(1000).revision, old);
}

TEST_F(HistoryTest, TimeDoesNotGoBackWithTheClockOrOverARestart) {
  Upgrade();
  const int64_t first = PutAt(5000);
  machine_.Reopen();
  EXPECT_EQ(StampOf(first).time_ms, 5000);
  EXPECT_EQ(StampOf(PutAt(3000)).time_ms, 5000);
  EXPECT_EQ(StampOf(PutAt(6000)).time_ms, 6000);
}

TEST_F(HistoryTest, ATimeLeadsToTheNewestRevisionThatIsNotLater) {
  Upgrade();
  for (int64_t i = 0; i < 40; ++i) PutAt(2000 + i / 2 * 10);
  for (int64_t ms = 0; ms < 200; ++ms) EXPECT_EQ(At(2000 + ms).revision, 3 + ms / 10 * 2) << ms;
  CompactAt(3000, 10);
  EXPECT_EQ(At(2039).outcome, Outcome::kCompacted);
  EXPECT_EQ(At(2040).revision, 11);
  EXPECT_TRUE(storage::IsCompacted(machine_.store().View()->StampOf(9).status()));
}

TEST_F(HistoryTest, ATimeFarAheadEndsWhenOnlyHeldRevisionsAreLeft) {
  constexpr int64_t kFarAhead = 1'000'000'000'000;
  Upgrade();
  const int64_t sound = PutAt(2000);
  const int64_t later = PutAt(2500);
  PutAt(kFarAhead);
  CompactAt(3000, sound);
  const int64_t held = PutAt(4000);
  EXPECT_EQ(StampOf(held).time_ms, kFarAhead);
  CompactAt(5000, later);
  EXPECT_EQ(StampOf(held).time_ms, 0);
  EXPECT_EQ(StampOf(PutAt(6000)).time_ms, 6000);
  EXPECT_EQ(At(5500).revision, held);
}

TEST_F(HistoryTest, ARevisionNamesItsAuthor) {
  Upgrade();
  EXPECT_EQ(StampOf(PutAt(2000)).author, "");
  entry_.mutable_caller()->set_user("ann");
  EXPECT_EQ(StampOf(PutAt(2000)).author, "\001ann");
  entry_.mutable_caller()->set_certificate("web");
  EXPECT_EQ(StampOf(PutAt(2000)).author, "\002web");
  entry_.mutable_caller()->set_member(true);
  entry_.mutable_id()->set_member(0x1f);
  EXPECT_EQ(StampOf(PutAt(2000)).author, "\0041f");
  GrantLease(7);
  const int64_t leased = PutAt(2000, "k", "v", 7);
  ExpireLease(7);
  EXPECT_EQ(StampOf(leased + 1).author, "\003");
}

TEST_F(HistoryTest, StampsChangeNeitherTheHashNorTheSize) {
  Upgrade();
  StateMachine plain;
  for (const char* value : {"1", "2"}) {
    entry_.mutable_caller()->set_user("ann");
    PutAt(2000, "k", value);
    etcdserverpb::PutRequest put;
    put.set_key("k");
    put.set_value(value);
    ASSERT_TRUE(plain.Apply(put).status.ok());
  }
  const auto hash = [](StateMachine& machine) {
    const auto steps = machine.store().View()->HashKv(0).value();
    while (true) {
      if (const auto result = steps->Step({}).value()) return result->hash;
    }
  };
  EXPECT_EQ(hash(machine_), hash(plain));
  EXPECT_EQ(machine_.store().db_size(), plain.store().db_size());
}

TEST_F(HistoryTest, ARevertOfManyKeysIsOneRevision) {
  for (int i = 0; i < 300; i += 2) PutAt(0, absl::StrCat("a/", i), "old");
  const int64_t good = PutAt(0, "b", "old");
  Values expected = Contents();
  entry_.mutable_delete_range()->set_key("a/2");
  entry_.mutable_delete_range()->set_range_end("a/3");
  Write(0);
  for (int i = 0; i < 300; i += 3) PutAt(0, absl::StrCat("a/", i), "new");
  const int64_t before = PutAt(0, "b", expected["b"] = "new");
  request_.set_dry_run(true);
  const int planned = RevertTo(good).response.changes_size();
  EXPECT_EQ(machine_.store().revision(), before);
  request_.set_dry_run(false);
  EXPECT_EQ(RevertTo(good).changes.size(), static_cast<size_t>(planned));
  EXPECT_GT(planned, 128);
  EXPECT_EQ(machine_.store().revision(), before + 1);
  EXPECT_EQ(Contents(), expected);
  EXPECT_TRUE(RevertTo(good).changes.empty());
}

TEST_F(HistoryTest, AKeyWhoseLeaseHasEndedNeedsADecision) {
  GrantLease(7);
  GrantLease(8);
  PutAt(0, "a/ended", "old", 7);
  const int64_t good = PutAt(0, "a/kept", "old", 8);
  PutAt(0, "a/kept", "new");
  ExpireLease(7);
  const auto refused = RevertTo(good);
  EXPECT_TRUE(refused.response.refused() && refused.changes.empty());
  EXPECT_EQ(refused.response.changes(0).ended_lease(), 7);
  request_.set_ended_leases(v1::RevertRequest::SKIP);
  RevertTo(good);
  EXPECT_EQ(Contents(), (Values{{"a/kept", "old@8"}}));
  request_.set_ended_leases(v1::RevertRequest::DETACH);
  RevertTo(good);
  EXPECT_EQ(Contents(), (Values{{"a/ended", "old"}, {"a/kept", "old@8"}}));
}

TEST_F(HistoryTest, ARevertRefusesTheKeysOfTheCluster) {
  for (const char* prefix : {"", "/", "/keel", "/keelson/", "/keelson/apps/"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(RevertTo(1, prefix).status)) << prefix;
  }
  EXPECT_TRUE(RevertTo(1, "/keelson2").status.ok());
}

TEST_F(HistoryTest, ARevertThatCannotBeMadeChangesNothing) {
  const int64_t good = PutAt(0, "a/1", "old");
  const int64_t seen = PutAt(0, "a/1", "new");
  const int64_t last = PutAt(0, "a/2", "concurrent");
  EXPECT_EQ(RevertTo(last + 1).status, errors::FutureRevision());
  request_.set_if_unchanged_since(seen);
  EXPECT_TRUE(absl::IsFailedPrecondition(RevertTo(good).status));
  request_.set_if_unchanged_since(last);
  CompactAt(0, good);
  EXPECT_EQ(RevertTo(good - 1).status, errors::Compacted());
  entry_.mutable_revert()->set_max_db_size(0);
  EXPECT_EQ(RevertTo(good).status, errors::NoSpace());
  EXPECT_EQ(machine_.store().revision(), last);
}

}  // namespace
}  // namespace keelson::server
