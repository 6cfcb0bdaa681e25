// Produces the pages of a bbolt file, bucket by bucket, in the order of the file. README.md has the
// format and the invariants that bbolt relies on.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace keelson::storage {

// The facts that the first pages of a file state about the others.
struct BoltLayout {
  uint64_t root = 0;   // page of the bucket that lists all buckets
  uint64_t bytes = 0;  // of the whole file
  bool operator==(const BoltLayout&) const = default;
};

// Returns the pages that precede those of a BoltWriter: two meta pages and the free list.
std::string BoltHead(const BoltLayout& layout);

// Keeps about one page for each level of the tree in memory. One thread at a time.
class BoltWriter {
 public:
  // Ends the current bucket and begins another. REQUIRES: `bucket` is a new name and a valid key.
  void Begin(std::string bucket);
  // REQUIRES: the keys of a bucket ascend, and have between 1 and bolt::kMaxKeyBytes bytes.
  void Add(std::string_view key, std::string_view value);
  // Completes the last pages. REQUIRES: called once, after the last Add.
  BoltLayout Finish();

  // Returns the pages that were completed since the last call.
  std::string TakePages() { return std::exchange(pages_, {}); }

 private:
  struct Element {
    std::string key;
    std::string value = {};  // in a leaf
    uint64_t child = 0;      // in a branch
    size_t bytes() const;
  };
  // The elements of one level that have no page yet. Level 0 holds the leaves.
  struct Level {
    std::vector<Element> elements;
    size_t bytes = 0;
  };

  void EndBucket();
  uint64_t EndTree();
  void Push(size_t level, Element element);
  // Writes the first `count` elements of a level as a page, and returns the parent's element.
  Element WritePage(size_t level, size_t count);

  uint64_t next_page_ = 3;  // follows the pages of BoltHead
  std::string pages_;
  std::string bucket_;
  uint32_t leaf_flags_ = 0;
  std::deque<Level> levels_ = std::deque<Level>(1);
  std::map<std::string, uint64_t> roots_;  // of the completed buckets
};

}  // namespace keelson::storage
