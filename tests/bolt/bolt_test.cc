#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/bolt_format.h"
#include "base/bytes.h"
#include "gtest/gtest.h"
#include "storage/bolt/bolt_file.h"
#include "storage/bolt/bolt_writer.h"
#include "storage/fs/faulty_fs.h"

namespace keelson::storage {
namespace {

using Pairs = std::map<std::string, std::string>;
using Buckets = std::map<std::string, Pairs>;

constexpr char kPath[] = "/db";

class BoltTest : public ::testing::Test {
 protected:
  std::string Write(const Buckets& buckets) {
    BoltWriter writer;
    for (const auto& [name, pairs] : buckets) {
      writer.Begin(name);
      for (const auto& [key, value] : pairs) writer.Add(key, value);
    }
    const BoltLayout layout = writer.Finish();
    std::string bytes = BoltHead(layout) + writer.TakePages();
    EXPECT_EQ(bytes.size(), layout.bytes);
    EXPECT_EQ(WriteFileDurably(disk_, kPath, bytes), absl::OkStatus());
    return bytes;
  }

  absl::StatusOr<Buckets> Read(const std::string& bytes) {
    EXPECT_EQ(WriteFileDurably(disk_, kPath, bytes), absl::OkStatus());
    const auto reader = OpenBolt(*disk_.Open(kPath, OpenMode::kReadOnly));
    if (!reader.ok()) return reader.status();
    const auto names = (*reader)->Buckets();
    if (!names.ok()) return names.status();
    Buckets buckets;
    for (const std::string& name : *names) {
      Pairs& pairs = buckets[name];
      const absl::Status status =
          (*reader)->ForEach(name, [&pairs](std::string_view key, std::string_view value) {
            pairs.emplace(key, value);
            return absl::OkStatus();
          });
      if (!status.ok()) return status;
    }
    return buckets;
  }

  FaultyFileSystem disk_{[] { return 1; }};
};

TEST_F(BoltTest, WhatWasWrittenIsReadOverSeveralLevelsAndPages) {
  Buckets buckets{{"empty", {}}, {"one", {{"k", ""}}}};
  for (int i = 0; i < 30000; ++i) {
    buckets["many"][absl::StrCat("a key of some length ", i)] = std::string(i % 50, 'v');
  }
  buckets["large"] = {
      {"a", std::string(100'000, 'x')}, {"b", "small"}, {std::string(5000, 'k'), "v"}};
  const auto read = Read(Write(buckets));
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(*read, buckets);
}

// Checks a file against the invariants in storage/bolt/README.md.
class InvariantCheck {
 public:
  explicit InvariantCheck(std::string_view file) : file_(file), uses_(file.size() / kPage) {}

  void Run() {
    for (const uint64_t meta : {0, 1}) {
      EXPECT_EQ(At<uint64_t>(meta * kPage + 56), uses_.size());
      EXPECT_EQ(At<uint64_t>(meta * kPage + 64) % 2, meta);
      ++uses_[meta];
    }
    ++uses_.at(At<uint64_t>(48));  // the free list
    Visit(At<uint64_t>(32), /*root=*/true);
    EXPECT_EQ(uses_, std::vector<int>(uses_.size(), 1));
  }

 private:
  static constexpr uint64_t kPage = 4096;
  struct Subtree {
    std::string_view first_key = {};
    int height = 0;
  };

  template <typename Integer>
  Integer At(uint64_t offset) const {
    return GetLittle<Integer>(file_.substr(offset).data());
  }

  Subtree Visit(uint64_t page, bool root) {
    const uint64_t begin = page * kPage;
    EXPECT_EQ(At<uint64_t>(begin), page);
    for (uint64_t i = 0; i <= At<uint32_t>(begin + 12); ++i) ++uses_.at(page + i);
    const bool leaf = At<uint16_t>(begin + 8) == bolt::kLeaf;
    const uint64_t count = At<uint16_t>(begin + 10);
    EXPECT_GE(count, leaf ? (root ? 0u : 1u) : 2u) << "page " << page;
    Subtree tree;
    for (uint64_t i = 0; i < count; ++i) {
      const uint64_t at = begin + 16 + 16 * i;
      const uint64_t key_at = at + At<uint32_t>(at + (leaf ? 4 : 0));
      const std::string_view key = file_.substr(key_at, At<uint32_t>(at + (leaf ? 8 : 4)));
      if (i == 0) tree.first_key = key;
      if (leaf) {
        if (At<uint32_t>(at) == bolt::kBucketElement)
          Visit(At<uint64_t>(key_at + key.size()), true);
        continue;
      }
      const Subtree child = Visit(At<uint64_t>(at + 8), /*root=*/false);
      EXPECT_EQ(child.first_key, key);
      if (i == 0) tree.height = child.height + 1;
      EXPECT_EQ(child.height + 1, tree.height);
    }
    return tree;
  }

  const std::string_view file_;
  std::vector<int> uses_;  // of each page
};

// Long keys make trees of several levels from few pairs.
TEST_F(BoltTest, TreesOfAllSizesKeepTheInvariantsOfBbolt) {
  for (const auto& [key_bytes, value_bytes] : {std::pair(17, 3950), {900, 0}, {3000, 100}}) {
    Buckets buckets{{"empty", {}}, {"key", {}}};
    for (int count = 1; count <= (key_bytes == 17 ? 260 : 100); ++count) {
      SCOPED_TRACE(absl::StrCat(count, " keys of ", key_bytes, " bytes"));
      std::string key = absl::StrCat(1000 + count);
      key.resize(key_bytes);
      buckets["key"][key] = std::string(value_bytes, 'v');
      if (count > 100 && count % 123 > 6) continue;  // a branch page holds 123 short keys
      InvariantCheck(Write(buckets)).Run();
    }
  }
}

TEST_F(BoltTest, OneKeyIsFoundAndAMissingOneIsNone) {
  Write({{"meta", {{"a", "1"}, {"b", "2"}}}});
  const auto reader = OpenBolt(*disk_.Open(kPath, OpenMode::kReadOnly));
  ASSERT_TRUE(reader.ok()) << reader.status();
  EXPECT_EQ((*reader)->Get("meta", "b")->value(), "2");
  EXPECT_EQ(*(*reader)->Get("meta", "c"), std::nullopt);
  EXPECT_EQ(*(*reader)->Get("other", "a"), std::nullopt);
}

TEST_F(BoltTest, ALookupReadsOnlyThePagesOnTheWayToItsKey) {
  Pairs pairs{{"z", std::string(20'000, 'Z')}};
  for (int i = 10'000; i < 13'000; ++i)
    pairs[absl::StrCat(i)] = absl::StrCat(i, std::string(500, 'v'));
  std::string bytes = Write({{"many", pairs}});
  bytes[bytes.find("ZZZZ") / 4096 * 4096] ^= 1;  // the number of the last leaf
  ASSERT_TRUE(absl::IsDataLoss(Read(bytes).status()));
  const auto reader = OpenBolt(*disk_.Open(kPath, OpenMode::kReadOnly)).value();
  EXPECT_EQ(reader->Get("many", "0").value(), std::nullopt);
  for (int i = 10'000; i < 12'900; ++i) {
    EXPECT_EQ(reader->Get("many", absl::StrCat(i)).value(), pairs[absl::StrCat(i)]);
    EXPECT_EQ(reader->Get("many", absl::StrCat(i, "x")).value(), std::nullopt);
  }
}

TEST_F(BoltTest, ADamagedFirstPageIsMadeUpForByTheSecond) {
  const Buckets buckets{{"one", {{"k", "v"}}}};
  std::string bytes = Write(buckets);
  bytes[20] ^= 1;
  const auto read = Read(bytes);
  ASSERT_TRUE(read.ok()) << read.status();
  EXPECT_EQ(*read, buckets);
}

TEST_F(BoltTest, AFileThatIsCutShortOrNoneAtAllIsRefused) {
  const std::string bytes = Write({{"one", {{"k", std::string(9000, 'v')}}}});
  EXPECT_TRUE(absl::IsDataLoss(Read(bytes.substr(0, bytes.size() - 1)).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Read("").status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Read(std::string(100'000, 'x')).status()));
}

// The checksum of a backup finds them all; without it none may do worse than be refused.
TEST_F(BoltTest, NoFlippedBitEndsTheProgram) {
  Buckets buckets;
  buckets["a"]["k"] = "v";
  buckets["b"] = {{"x", "y"}, {"z", ""}, {"zz", "y"}};
  const std::string bytes = Write(buckets);
  size_t different = 0;
  for (size_t at = 0; at < bytes.size(); ++at) {
    if (at % 4096 >= 100) continue;  // nothing is written there
    std::string damaged = bytes;
    damaged[at] = static_cast<char>(damaged[at] ^ (1 << at % 8));
    const auto read = Read(damaged);
    if (!read.ok() || *read != buckets) ++different;
  }
  EXPECT_GT(different, 20u) << "of " << bytes.size() << " bytes";
}

}  // namespace
}  // namespace keelson::storage
