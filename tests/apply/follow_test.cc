// The entries of a cluster that follows another one (server/apply/FOLLOW.md).
#include "server/apply/follow.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <string>

#include "absl/strings/str_cat.h"
#include "base/crc32c.h"
#include "google/protobuf/text_format.h"
#include "server/apply/errors.h"
#include "server/apply/request_errors.h"
#include "storage/mvcc/apply_batch.h"
#include "tests/apply/requests.h"
#include "tests/apply/state_machine.h"

namespace keelson::server {
namespace {

v1::FollowEntry FollowEntryOf(const std::string& text) {
  v1::FollowEntry entry;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &entry)) << text;
  return entry;
}

// The text of an event that creates `key`.
std::string Creation(const std::string& key, int64_t revision, int64_t lease = 0) {
  return absl::StrCat("events { kv { key: '", key, "' value: 'v' version: 1 lease: ", lease,
                      " create_revision: ", revision, " mod_revision: ", revision, " } } ");
}

std::string Deletion(const std::string& key) {
  return absl::StrCat("events { type: DELETE kv { key: '", key, "' } } ");
}

std::string Revision(int64_t number, const std::string& fields) {
  return absl::StrCat("revisions { number: ", number, " ", fields, "} ");
}

class FollowTest : public ::testing::Test {
 protected:
  v1::FollowRecord record() { return machine_.facts().follow().record(); }
  int64_t revision() { return machine_.store().revision(); }
  bool Has(const std::string& key) { return *machine_.store().NewBatch()->Get(key) != nullptr; }
  std::string LeaseRecord(int64_t id) {
    return machine_.store().NewBatch()->GetLease(id)->value_or("none");
  }

  Applied<v1::FollowResult> Write(const v1::FollowEntry& change, uint64_t epoch) {
    v1::LogEntry entry;
    *entry.mutable_follow() = change;
    entry.mutable_follow()->set_epoch(epoch);
    return machine_.Apply<v1::FollowResult>(entry);
  }
  Applied<v1::FollowResult> Write(const std::string& text) {
    return Write(FollowEntryOf(text), record().epoch());
  }
  Applied<v1::FollowResult> Copy(const std::string& revisions) {
    return Write("revisions { " + revisions + "}");
  }
  absl::Status Pass(v1::FollowMode mode) {
    return Write(absl::StrCat("transition { mode: ", mode, " }")).status;
  }
  void PassThrough(std::initializer_list<v1::FollowMode> modes) {
    for (const v1::FollowMode mode : modes) ASSERT_EQ(Pass(mode), absl::OkStatus()) << mode;
  }
  void Follow() { PassThrough({v1::FOLLOW_COPYING, v1::FOLLOW_FOLLOWING}); }

  absl::Status WritePart(const std::string& whole, uint32_t index, const std::string& bytes) {
    v1::FollowEntry entry = FollowEntryOf("part { revision: 2 count: 3 }");
    entry.mutable_part()->set_checksum(Crc32c(whole));
    entry.mutable_part()->set_index(index);
    entry.mutable_part()->set_bytes(bytes);
    return Write(entry, record().epoch()).status;
  }

  absl::Status NamedPut(uint64_t position) {
    v1::LogEntry entry;
    *entry.mutable_put() = Put("named");
    entry.mutable_request_id()->set_id(absl::StrCat(position, "-a"));
    entry.mutable_request_id()->set_position(position);
    return machine_.ApplyEntry(entry).status;
  }

  StateMachine machine_;
};

TEST_F(FollowTest, OnlyAnEmptyPrimaryBeginsToCopy) {
  ASSERT_EQ(machine_.Apply(Put("k")).status, absl::OkStatus());
  EXPECT_TRUE(absl::IsFailedPrecondition(Pass(v1::FOLLOW_COPYING)));
  EXPECT_TRUE(absl::IsFailedPrecondition(Pass(v1::FOLLOW_FOLLOWING)));
  EXPECT_EQ(record().epoch(), 0u);
}

TEST_F(FollowTest, AFollowerIsPromotedOnlyThroughASwitch) {
  PassThrough({v1::FOLLOW_COPYING});
  for (const auto mode : {v1::FOLLOW_PRIMARY, v1::FOLLOW_SWITCHING, v1::FOLLOW_FORCING})
    EXPECT_TRUE(absl::IsFailedPrecondition(Pass(mode))) << mode;
  PassThrough({v1::FOLLOW_FOLLOWING});
  EXPECT_TRUE(absl::IsFailedPrecondition(Pass(v1::FOLLOW_PRIMARY)));
  PassThrough({v1::FOLLOW_SWITCHING});
  EXPECT_TRUE(absl::IsAborted(Write("transition { mode: FOLLOW_PRIMARY revision: 2 }").status));
  EXPECT_EQ(Write("transition { mode: FOLLOW_PRIMARY revision: 1 }").status, absl::OkStatus());
  EXPECT_EQ(machine_.Apply(Put("k")).status, absl::OkStatus());
}

TEST_F(FollowTest, EachTransitionRefusesTheEntriesOfEarlierEpochsAlsoAfterARestart) {
  Follow();
  const uint64_t earlier = record().epoch();
  PassThrough({v1::FOLLOW_FOLLOWING});
  machine_.Reopen();
  EXPECT_EQ(record().epoch(), earlier + 1);
  for (const char* text : {"transition { mode: FOLLOW_SWITCHING }", "beat {}", "compact: 1"})
    EXPECT_TRUE(absl::IsAborted(Write(FollowEntryOf(text), earlier).status)) << text;
  EXPECT_EQ(record().mode(), v1::FOLLOW_FOLLOWING);
}

TEST_F(FollowTest, AFencedClusterChangesNoKeyAndNoLease) {
  ASSERT_EQ(machine_.Apply(Grant(7)).status, absl::OkStatus());
  PassThrough({v1::FOLLOW_FENCED});
  EXPECT_EQ(machine_.Apply(Put("k")).status, errors::NotPrimary());
  EXPECT_EQ(machine_.Apply(Grant(8)).status, errors::NotPrimary());
  EXPECT_EQ(machine_.Apply(Revoke(7)).status, errors::NotPrimary());
  v1::LogEntry expiry;
  expiry.mutable_lease_expire()->add_id(7);
  EXPECT_EQ(machine_.ApplyEntry(expiry).status, errors::NotPrimary());
  EXPECT_TRUE(absl::IsFailedPrecondition(Copy(Revision(2, Creation("k", 2))).status));
  EXPECT_EQ(revision(), 1);
  EXPECT_EQ(LeaseRecord(7), "60");
}

TEST_F(FollowTest, ARevisionThatDoesNotFitHasNoEffectAndEndsTheEntry) {
  Follow();
  const auto copied =
      Copy(Revision(2, Creation("a", 2)) + Revision(3, Creation("b", 3, 7) + Deletion("missing")) +
           Revision(3, Creation("c", 3)));
  EXPECT_EQ(copied.response.misfit(), 3);
  EXPECT_EQ(copied.response.revision(), 2);
  EXPECT_TRUE(Has("a"));
  EXPECT_FALSE(Has("b") || Has("c"));
  EXPECT_EQ(LeaseRecord(7), "none");
  EXPECT_TRUE(machine_.applier().TakeLeaseChanges().empty());
}

TEST_F(FollowTest, AGapAnEmptyRevisionOrAnotherVersionDoesNotFit) {
  Follow();
  ASSERT_EQ(Copy(Revision(2, Creation("a", 2))).response.misfit(), 0);
  EXPECT_EQ(Copy(Revision(2, Creation("a", 2))).response.misfit(), 0) << "a repetition is ignored";
  EXPECT_EQ(Copy(Revision(4, Creation("b", 4))).response.misfit(), 4);
  EXPECT_EQ(Copy(Revision(3, "")).response.misfit(), 3);
  EXPECT_EQ(Copy(Revision(3, Creation("a", 3))).response.misfit(), 3);
  EXPECT_EQ(Copy(Revision(9, "compacted: true " + Creation("b", 9))).response.misfit(), 9);
  EXPECT_EQ(revision(), 2);
}

TEST_F(FollowTest, ACopySkipsTheRevisionsThatTheSourceHasCompacted) {
  PassThrough({v1::FOLLOW_COPYING});
  const auto copied = Copy(Revision(
      9,
      "compacted: true events { kv { key: 'a' version: 4 create_revision: 3 mod_revision: 9 } }"));
  ASSERT_EQ(copied.changes.size(), 1u);
  EXPECT_EQ(copied.changes[0].now->version, 4);
  EXPECT_EQ(copied.changes[0].now->create_revision, 3);
  EXPECT_EQ(Write("compact: 12").response.revision(), 12);
  EXPECT_EQ(machine_.store().compact_revision(), 12);
  PassThrough({v1::FOLLOW_FOLLOWING});
  EXPECT_EQ(Write("compact: 13").status, errors::FutureRevision());
}

TEST_F(FollowTest, TheLastPartAppliesARevisionIfAllPartsBelongToIt) {
  Follow();
  const std::string whole = FollowEntryOf("revisions { " + Revision(2, Creation("a", 2)) + "}")
                                .revisions()
                                .revisions(0)
                                .SerializeAsString();
  ASSERT_EQ(WritePart(whole, 0, whole.substr(0, 4)), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(WritePart(whole, 2, whole.substr(8))));
  ASSERT_EQ(WritePart(whole, 1, "else"), absl::OkStatus());
  EXPECT_TRUE(absl::IsAborted(WritePart(whole, 2, whole.substr(8))));
  ASSERT_EQ(WritePart(whole, 1, whole.substr(4, 4)), absl::OkStatus());
  machine_.Reopen();
  EXPECT_FALSE(Has("a"));
  EXPECT_EQ(WritePart(whole, 2, whole.substr(8)), absl::OkStatus());
  EXPECT_TRUE(Has("a"));
  EXPECT_EQ(WritePart(whole, 0, whole.substr(0, 4)), absl::OkStatus());
  EXPECT_EQ(*machine_.store().GetMeta("follow_part/0"), std::nullopt);
}

TEST_F(FollowTest, ALeaseThatHasEndedAtTheSourceStaysWhileItHasKeys) {
  Follow();
  Copy(Revision(2, Creation("a", 2, 7)));
  EXPECT_EQ(LeaseRecord(7), "60") << "the put has arrived before its lease";
  Write("leases { leases { id: 7 ttl: 5 } }");
  Write("leases { leases { id: 7 } }");
  EXPECT_EQ(LeaseRecord(7), "5");
  EXPECT_TRUE(Has("a"));
  Copy(Revision(3, Deletion("a")));
  Write("leases { leases { id: 7 } }");
  EXPECT_EQ(LeaseRecord(7), "none");
  EXPECT_EQ(revision(), 3);
}

TEST_F(FollowTest, AForcedPromotionEndsLeasesWithTheirKeysAndCompactsFarAhead) {
  Follow();
  Copy(Revision(2, Creation("a", 2, 7) + Creation("b", 2)));
  PassThrough({v1::FOLLOW_FORCING});
  EXPECT_TRUE(absl::IsFailedPrecondition(Pass(v1::FOLLOW_FOLLOWING)));
  Write("leases { leases { id: 7 } }");
  PassThrough({v1::FOLLOW_PRIMARY});
  EXPECT_FALSE(Has("a"));
  EXPECT_TRUE(Has("b"));
  EXPECT_EQ(revision(), 3 + kForcedRevisionJump);
  EXPECT_EQ(machine_.store().compact_revision(), revision());
}

TEST_F(FollowTest, AWriteThatWasNamedForTheSourceIsTooOldAfterASwitch) {
  Follow();
  Write("beat { source_position: 40 }");
  PassThrough({v1::FOLLOW_SWITCHING, v1::FOLLOW_PRIMARY});
  machine_.Reopen();
  for (const uint64_t position : {0, 40, 1000})
    EXPECT_EQ(NamedPut(position), errors::RequestTooOld()) << position;
  EXPECT_EQ(NamedPut(machine_.requests().newest()), absl::OkStatus());
}

TEST_F(FollowTest, ANamedWriteIsAnsweredAgainAfterAnAbortedSwitch) {
  ASSERT_EQ(NamedPut(0), absl::OkStatus());
  PassThrough({v1::FOLLOW_FENCED});
  EXPECT_EQ(NamedPut(0), errors::NotPrimary());
  PassThrough({v1::FOLLOW_PRIMARY});
  EXPECT_EQ(NamedPut(0), absl::OkStatus());
  EXPECT_EQ(revision(), 2);
}

TEST_F(FollowTest, ABeatCountsAsReachedOnlyAfterItWasWritten) {
  Follow();
  EXPECT_EQ(Write("beat { reached: 1 }").response.beat(), 1u);
  EXPECT_EQ(record().last_beat().reached(), 0u);
  Write("beat { reached: 1 }");
  Write("beat {}");
  EXPECT_EQ(record().last_beat().reached(), 1u);
}

TEST(FollowEntryTest, AnInvalidOneIsNotProposed) {
  for (const char* text : {"", "transition { mode: 6 }", "leases { leases { ttl: 5 } }",
                           "leases { leases { id: 1 ttl: -1 } }", "compact: 9000000000000000000"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(CheckFollowEntry(FollowEntryOf(text)))) << text;
  }
}

}  // namespace
}  // namespace keelson::server
