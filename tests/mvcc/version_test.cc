// The chain of versions of one key, without a database.
#include "storage/mvcc/version.h"

#include <gtest/gtest.h>

#include <bit>
#include <map>

#include "storage/mvcc/codec.h"

namespace keelson::storage {
namespace {

// A chain of `length` versions at revisions step, 2*step, ..., each stored as the codec stores it.
class Chain final : public UndoSource {
 public:
  explicit Chain(int64_t step) : step_(step) {}

  void Push(int64_t compact_revision = -1) {
    KeyValueRef pair;
    pair.key = "k";
    pair.mod_revision = (++length_) * step_;
    const Revision mod{pair.mod_revision, 0};
    const ChainPosition position = PushVersion(newest_.get(), mod, compact_revision);
    EncodeUndo({.key = "k"}, newest_.get(), &undo_[mod]);
    newest_ = MakeVersion(pair, 0, position);
    max_jumps_ = std::max(max_jumps_, position.jumps.size());
  }

  absl::StatusOr<VersionPtr> ReadUndo(Revision at, std::string_view key) const override {
    ++reads;
    UndoHead head;
    VersionPtr previous;
    if (!undo_.contains(at) || !DecodeUndo(undo_.at(at), &head, &previous) || head.key != key) {
      return absl::DataLossError("missing");
    }
    return previous;
  }

  // Revision of the version that a read at `bound` finds, 0 for none.
  int64_t Find(int64_t bound) {
    auto found = FindVersion(*this, newest_, {bound, INT64_MAX});
    EXPECT_TRUE(found.ok()) << found.status() << " at " << bound;
    return found.ok() && *found ? (*found)->mod_revision : 0;
  }

  void DropBelow(int64_t revision) { undo_.erase(undo_.begin(), undo_.lower_bound({revision, 0})); }

  mutable int reads = 0;
  int64_t length() const { return length_; }
  size_t max_jumps() const { return max_jumps_; }

 private:
  const int64_t step_;
  int64_t length_ = 0;
  VersionPtr newest_;
  std::map<Revision, std::string> undo_;
  size_t max_jumps_ = 0;
};

TEST(VersionChainTest, EveryOldVersionIsFoundInLogarithmicManyReads) {
  for (int length : {1, 2, 3, 7, 100, 1000, 5000}) {
    Chain chain(10);
    for (int i = 0; i < length; ++i) chain.Push();
    const int limit = 3 * std::bit_width(static_cast<unsigned>(length));  // Myers, section 3
    for (int64_t bound = 0; bound <= length * 10 + 5; bound += 5) {
      chain.reads = 0;
      EXPECT_EQ(chain.Find(bound), bound / 10 > length ? length * 10 : bound / 10 * 10);
      EXPECT_LE(chain.reads, limit) << "length " << length << " at " << bound;
    }
    EXPECT_LE(chain.max_jumps(),
              static_cast<size_t>(std::bit_width(static_cast<unsigned>(length))));
  }
}

TEST(VersionChainTest, ReadsAtOrAboveTheCompactionRevisionNeverTouchDroppedRecords) {
  Chain chain(3);
  for (int i = 0; i < 200; ++i) {
    const int64_t compacted = i < 20 ? -1 : (i - i % 7) * 3 - 25;
    chain.Push(compacted);
    if (compacted < 0) continue;
    chain.DropBelow(compacted);
    for (int64_t bound = compacted; bound <= chain.length() * 3; ++bound) {
      EXPECT_EQ(chain.Find(bound), bound / 3 * 3);
    }
  }
}

TEST(VersionChainTest, AFullyCompactedChainBeginsAnew) {
  ChainPosition parent;
  parent.depth = 1'000'000;
  for (int i = 0; i < 20; ++i)
    parent.jumps.push_back({{49 - i, 0}, {48 - i, 0}, 20u - static_cast<uint64_t>(i)});
  ChainPosition position = PushVersion(MakeTombstone("k", {50, 2}, parent).get(), {60, 0}, 50);
  EXPECT_EQ(position.depth, 2u);
  ASSERT_EQ(position.jumps.size(), 1u);
  EXPECT_EQ(position.jumps[0], (Jump{{60, 0}, {50, 2}, 1}));
}

}  // namespace
}  // namespace keelson::storage
