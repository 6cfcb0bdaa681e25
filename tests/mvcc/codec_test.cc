#include "storage/mvcc/codec.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <tuple>

namespace keelson::storage {
namespace {

const ChainPosition kPosition{77, {{{1234567, 8}, {1234000, 0}, 70}, {{900, 1}, {800, 0}, 3}}};

VersionPtr SampleVersion(bool deleted) {
  if (deleted) return MakeTombstone("key", {1234567, 8}, kPosition);
  const KeyValue pair{"key", std::string("va\0lue", 6), 5, 1234567, 77, INT64_MAX};
  return MakeVersion(KeyValueRef(pair), 8, kPosition);
}

auto FieldsOf(const Version& one) {
  return std::tuple(one.mod(), one.deleted(), one.key, one.value, one.create_revision, one.version,
                    one.lease);
}

ChainPosition PositionOf(const Version& version) {
  ChainPosition position;
  ReadPosition(version, SIZE_MAX, &position);
  return position;
}

TEST(MvccCodecTest, VersionsComeBackAsTheyWere) {
  for (bool deleted : {false, true}) {
    const VersionPtr version = SampleVersion(deleted);
    const VersionPtr decoded = DecodeVersion(version->record(), "key");
    ASSERT_NE(decoded, nullptr);
    EXPECT_EQ(FieldsOf(*decoded), FieldsOf(*version));
    EXPECT_EQ(PositionOf(*decoded).depth, kPosition.depth);
    EXPECT_EQ(PositionOf(*decoded).jumps, kPosition.jumps);
    VersionHead head;
    ASSERT_TRUE(DecodeVersionHead(version->record(), &head));
    EXPECT_EQ(head.mod, version->mod());
    EXPECT_EQ(head.deleted, deleted);
  }
}

TEST(MvccCodecTest, UndoRecordsKeepTheNearestJumpOnly) {
  const VersionPtr version = SampleVersion(false);
  std::string bytes;
  EncodeUndo({.change_deleted = true, .bytes_before = 4711, .key = "key"}, version.get(), &bytes);
  UndoHead head;
  VersionPtr previous;
  ASSERT_TRUE(DecodeUndo(bytes, &head, &previous));
  EXPECT_TRUE(head.change_deleted);
  EXPECT_EQ(head.bytes_before, 4711u);
  EXPECT_EQ(head.key, "key");
  ASSERT_NE(previous, nullptr);
  EXPECT_EQ(FieldsOf(*previous), FieldsOf(*version));
  EXPECT_EQ(PositionOf(*previous).jumps, Jumps{kPosition.jumps[0]});
}

TEST(MvccCodecTest, ByteOrderOfUndoKeysIsRevisionOrder) {
  std::mt19937_64 random(1);
  std::vector<Revision> revisions;
  for (int i = 0; i < 1000; ++i) {
    revisions.push_back({static_cast<int64_t>(random() >> (1 + random() % 62)),
                         static_cast<int64_t>(random() >> (32 + random() % 31))});
  }
  std::sort(revisions.begin(), revisions.end());
  for (size_t i = 1; i < revisions.size(); ++i) {
    EXPECT_LE(UndoKey(revisions[i - 1]), UndoKey(revisions[i]));
    Revision decoded;
    ASSERT_TRUE(DecodeUndoKey(UndoKey(revisions[i]), &decoded));
    EXPECT_EQ(decoded, revisions[i]);
  }
}

TEST(MvccCodecTest, StateComesBackAndANewerFormatIsNamed) {
  const StoreState state{{raft::Term(3), raft::Index(99)}, 12, 7, 1000, 500, 300};
  std::string bytes = EncodeState(state);
  StoreState decoded;
  uint32_t version = 0;
  ASSERT_TRUE(DecodeState(bytes, &decoded, &version));
  EXPECT_EQ(decoded, state);
  EXPECT_EQ(decoded.db_size(), 1200u);
  bytes[0] = kFormatVersion + 1;
  EXPECT_FALSE(DecodeState(bytes, &decoded, &version));
  EXPECT_EQ(version, kFormatVersion + 1);
}

TEST(MvccCodecTest, CutOrRandomBytesAreRefusedOrDecodedButNeverReadBeyond) {
  const VersionPtr sample = SampleVersion(true);
  std::string undo_bytes;
  EncodeUndo({.bytes_before = 9, .key = "key"}, sample.get(), &undo_bytes);
  for (size_t i = 0; i < sample->record().size(); ++i) {
    EXPECT_FALSE(DecodeVersion(std::string(sample->record().substr(0, i)), "key")) << i;
  }
  UndoHead undo;
  VersionPtr previous;
  for (size_t i = 0; i < undo_bytes.size(); ++i) {
    EXPECT_FALSE(DecodeUndo(undo_bytes.substr(0, i), &undo, &previous)) << i;
  }
  std::mt19937_64 random(7);
  for (int i = 0; i < 20000; ++i) {
    std::string bytes(random() % 40, '\0');
    for (char& c : bytes) c = static_cast<char>(random() % 5 == 0 ? random() : random() % 4);
    VersionHead head;
    StoreState state;
    uint32_t format = 0;
    DecodeVersion(bytes, "k");
    DecodeVersionHead(bytes, &head);
    DecodeUndo(bytes, &undo, &previous);
    DecodeState(bytes, &state, &format);
  }
}

}  // namespace
}  // namespace keelson::storage
