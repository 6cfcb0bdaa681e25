#include "base/bolt_reader.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/bolt_format.h"
#include "base/bytes.h"
#include "base/view.h"

namespace keelson {
namespace {

// REQUIRES: `bytes` reaches that far.
template <typename Integer>
Integer Read(std::string_view bytes, size_t at) {
  return GetLittle<Integer>(bytes.data() + at);
}

constexpr uint64_t kLeastPage = 1024;
constexpr uint64_t kMostPage = 64 << 10;
// More levels than a database of any size has.
constexpr int kMostLevels = 64;

}  // namespace

absl::StatusOr<std::unique_ptr<BoltReader>> BoltReader::Open(File file) {
  std::unique_ptr<BoltReader> reader(new BoltReader(std::move(file)));
  if (auto status = reader->ReadMeta(); !status.ok()) return status;
  return reader;
}

absl::Status BoltReader::Damaged(std::string_view what) const {
  return absl::DataLossError(absl::StrCat(file_.name, " is damaged: ", ToAbsl(what)));
}

absl::StatusOr<std::string> BoltReader::ReadBytes(uint64_t offset, uint64_t size) const {
  std::string bytes(size, '\0');
  const auto got = file_.read(offset, size, bytes.data());
  if (!got.ok()) return got.status();
  if (*got != size) return Damaged("it is cut short");
  return bytes;
}

absl::StatusOr<bool> BoltReader::TakeMeta(uint64_t offset) {
  constexpr uint64_t kNeeded = bolt::kPageHeadBytes + bolt::kMetaBytes + sizeof(uint64_t);
  if (offset + kNeeded > file_.size) return false;
  const auto bytes = ReadBytes(offset + bolt::kPageHeadBytes, kNeeded - bolt::kPageHeadBytes);
  if (!bytes.ok()) return bytes.status();
  const std::string_view meta = *bytes;
  const auto page_bytes = Read<uint32_t>(meta, 8);
  const bool whole =
      Read<uint32_t>(meta, 0) == bolt::kMagic && Read<uint32_t>(meta, 4) == bolt::kVersion &&
      page_bytes >= kLeastPage && page_bytes <= kMostPage && (page_bytes & (page_bytes - 1)) == 0 &&
      Read<uint64_t>(meta, bolt::kMetaBytes) == bolt::Fnv1a(meta.substr(0, bolt::kMetaBytes));
  if (!whole) return false;
  const auto transaction = Read<uint64_t>(meta, 48);
  if (page_bytes_ != 0 && transaction < transaction_) return true;
  page_bytes_ = page_bytes;
  transaction_ = transaction;
  root_ = std::string(meta.substr(16, bolt::kBucketBytes));
  pages_ = Read<uint64_t>(meta, 40);
  return true;
}

absl::Status BoltReader::ReadMeta() {
  const auto first = TakeMeta(0);
  if (!first.ok()) return first.status();
  // If the first one is damaged, nobody knows the size of a page.
  for (uint64_t offset = kLeastPage; offset <= kMostPage; offset *= 2) {
    if (*first && offset != page_bytes_) continue;
    const auto second = TakeMeta(offset);
    if (!second.ok()) return second.status();
    if (*second) break;
  }
  if (page_bytes_ == 0) {
    return absl::InvalidArgumentError(absl::StrCat(file_.name, " is not a bbolt database"));
  }
  if (pages_ > file_.size / page_bytes_) return Damaged("it is cut short");
  return absl::OkStatus();
}

absl::StatusOr<std::string> BoltReader::ReadPage(uint64_t page) const {
  if (page >= pages_) return Damaged("a page is missing");
  const auto head = ReadBytes(page * page_bytes_, bolt::kPageHeadBytes);
  if (!head.ok()) return head.status();
  const uint64_t further = Read<uint32_t>(*head, 12);
  if (Read<uint64_t>(*head, 0) != page || further >= pages_ - page) {
    return Damaged(absl::StrCat("page ", page, " is another one"));
  }
  return ReadBytes(page * page_bytes_, (1 + further) * page_bytes_);
}

absl::StatusOr<BoltReader::Element> BoltReader::ElementAt(std::string_view page,
                                                          size_t index) const {
  const bool leaf = Read<uint16_t>(page, 8) == bolt::kLeaf;
  const size_t at = bolt::kPageHeadBytes + index * bolt::kElementBytes;
  if (at + bolt::kElementBytes > page.size()) return Damaged("a page has too many elements");
  const uint64_t begin = at + Read<uint32_t>(page, leaf ? at + 4 : at);
  const uint64_t key_bytes = Read<uint32_t>(page, leaf ? at + 8 : at + 4);
  const uint64_t value_bytes = leaf ? Read<uint32_t>(page, at + 12) : 0;
  if (begin + key_bytes + value_bytes > page.size()) return Damaged("a key is out of its page");
  Element element{.key = page.substr(begin, key_bytes),
                  .value = page.substr(begin + key_bytes, value_bytes)};
  if (leaf) {
    element.flags = Read<uint32_t>(page, at);
  } else {
    element.page = Read<uint64_t>(page, at + 8);
  }
  return element;
}

absl::StatusOr<size_t> BoltReader::Search(std::string_view page, std::string_view key) const {
  size_t low = 0, high = Read<uint16_t>(page, 10);
  while (high - low > 1) {
    const size_t middle = low + (high - low) / 2;
    const auto element = ElementAt(page, middle);
    if (!element.ok()) return element.status();
    (element->key <= key ? low : high) = middle;
  }
  return low;
}

absl::Status BoltReader::WalkPage(std::string_view page, int depth, Walk* walk,
                                  ElementVisitor visit) const {
  const auto flags = Read<uint16_t>(page, 8);
  if (flags != bolt::kLeaf && flags != bolt::kBranch) return Damaged("a page is of another kind");
  // A page that is there twice would let a walk go on for ever.
  if (depth > kMostLevels || ++walk->pages > pages_) return Damaged("its pages form a circle");
  const absl::StatusOr<size_t> first = walk->only ? Search(page, *walk->only) : size_t{0};
  if (!first.ok()) return first.status();
  const size_t end = std::min<size_t>(Read<uint16_t>(page, 10), walk->only ? *first + 1 : SIZE_MAX);
  for (size_t index = *first; index < end; ++index) {
    const auto element = ElementAt(page, index);
    if (!element.ok()) return element.status();
    if (flags == bolt::kLeaf) {
      if (walk->last && element->key <= *walk->last) return Damaged("its keys are out of order");
      walk->last = std::string(element->key);
      if (auto status = visit(*element); !status.ok()) return status;
      continue;
    }
    const auto child = ReadPage(element->page);
    if (!child.ok()) return child.status();
    if (auto status = WalkPage(*child, depth + 1, walk, visit); !status.ok()) return status;
  }
  return absl::OkStatus();
}

absl::Status BoltReader::WalkBucket(std::string_view bucket, Walk* walk,
                                    ElementVisitor visit) const {
  if (bucket.size() < bolt::kBucketBytes) return Damaged("a bucket is too short");
  const auto root = Read<uint64_t>(bucket, 0);
  if (root == 0) {  // small ones lie in the element itself
    const std::string_view page = bucket.substr(bolt::kBucketBytes);
    if (page.size() < bolt::kPageHeadBytes) return Damaged("a bucket is too short");
    return WalkPage(page, 0, walk, visit);
  }
  const auto page = ReadPage(root);
  if (!page.ok()) return page.status();
  return WalkPage(*page, 0, walk, visit);
}

absl::StatusOr<std::vector<std::string>> BoltReader::Buckets() const {
  std::vector<std::string> names;
  Walk walk;
  const absl::Status status = WalkBucket(root_, &walk, [&names](const Element& element) {
    if (element.flags == bolt::kBucketElement) names.emplace_back(element.key);
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return names;
}

absl::Status BoltReader::ForEach(std::string_view bucket, Visitor visit) const {
  return WalkPairs(bucket, {}, visit);
}

absl::Status BoltReader::WalkPairs(std::string_view bucket, Walk walk, Visitor visit) const {
  std::string found;
  Walk of_names;
  absl::Status status = WalkBucket(root_, &of_names, [&](const Element& element) {
    if (element.flags == bolt::kBucketElement && element.key == bucket) found = element.value;
    return absl::OkStatus();
  });
  if (!status.ok() || found.empty()) return status;
  return WalkBucket(found, &walk, [&visit](const Element& element) {
    return element.flags == 0 ? visit(element.key, element.value) : absl::OkStatus();
  });
}

absl::StatusOr<std::optional<std::string>> BoltReader::Get(std::string_view bucket,
                                                           std::string_view key) const {
  std::optional<std::string> value;
  const absl::Status status =
      WalkPairs(bucket, {.only = key}, [&](std::string_view other, std::string_view its_value) {
        if (other == key) value = std::string(its_value);
        return absl::OkStatus();
      });
  if (!status.ok()) return status;
  return value;
}

}  // namespace keelson
