#include "storage/bolt/bolt_writer.h"

#include "base/bolt_format.h"
#include "base/bytes.h"
#include "base/check.h"

namespace keelson::storage {
namespace {

constexpr size_t kPageBytes = 4096;
constexpr uint64_t kFreeListPage = 2;
// bbolt merges a page that has become small with a sibling, and panics if there is none.
constexpr size_t kMinElements = 2;

std::string PageHead(uint64_t page, uint16_t flags, size_t elements, uint64_t pages) {
  std::string head;
  AppendLittle<uint64_t>(page, &head);
  AppendLittle<uint16_t>(flags, &head);
  AppendLittle<uint16_t>(static_cast<uint16_t>(elements), &head);
  AppendLittle<uint32_t>(static_cast<uint32_t>(pages - 1), &head);
  return head;
}

std::string BucketValue(uint64_t root) {
  std::string value;
  AppendLittle<uint64_t>(root, &value);
  AppendLittle<uint64_t>(0, &value);  // its sequence, which etcd does not use
  return value;
}

// bbolt writes transaction n to meta page n modulo 2, so the page's number is its transaction.
std::string MetaPage(uint64_t number, const BoltLayout& layout) {
  std::string meta;
  AppendLittle<uint32_t>(bolt::kMagic, &meta);
  AppendLittle<uint32_t>(bolt::kVersion, &meta);
  AppendLittle<uint32_t>(kPageBytes, &meta);
  AppendLittle<uint32_t>(0, &meta);
  meta.append(BucketValue(layout.root));
  AppendLittle<uint64_t>(kFreeListPage, &meta);
  AppendLittle<uint64_t>(layout.bytes / kPageBytes, &meta);
  AppendLittle<uint64_t>(number, &meta);
  AppendLittle<uint64_t>(bolt::Fnv1a(meta), &meta);
  std::string page = PageHead(number, bolt::kMeta, 0, 1).append(meta);
  page.resize(kPageBytes);
  return page;
}

}  // namespace

std::string BoltHead(const BoltLayout& layout) {
  std::string head = MetaPage(0, layout) + MetaPage(1, layout);
  head.append(PageHead(kFreeListPage, bolt::kFreeList, 0, 1));
  head.resize((kFreeListPage + 1) * kPageBytes);
  return head;
}

size_t BoltWriter::Element::bytes() const {
  return bolt::kElementBytes + key.size() + value.size();
}

void BoltWriter::Begin(std::string bucket) {
  EndBucket();
  KEELSON_CHECK(!bucket.empty() && !roots_.contains(bucket), "a bucket has a name of its own");
  bucket_ = std::move(bucket);
}

void BoltWriter::Add(std::string_view key, std::string_view value) {
  KEELSON_CHECK(!key.empty() && key.size() <= bolt::kMaxKeyBytes, "bbolt accepts the key");
  const std::vector<Element>& waiting = levels_.front().elements;
  KEELSON_CHECK(waiting.empty() || waiting.back().key < key, "the keys of a bucket ascend");
  Push(0, {.key = std::string(key), .value = std::string(value)});
}

// The last two elements always stay behind, so that the last page of a level has enough, too.
void BoltWriter::Push(size_t level, Element element) {
  if (level == levels_.size()) levels_.emplace_back();
  Level& waiting = levels_[level];
  const bool overflows = bolt::kPageHeadBytes + waiting.bytes > kPageBytes;
  waiting.bytes += element.bytes();
  waiting.elements.push_back(std::move(element));
  if (!overflows || waiting.elements.size() < 2 * kMinElements) return;
  Push(level + 1, WritePage(level, waiting.elements.size() - kMinElements));
}

BoltWriter::Element BoltWriter::WritePage(size_t level, size_t count) {
  KEELSON_CHECK(level == 0 || count >= kMinElements, "a branch has two children or more");
  Level& waiting = levels_[level];
  std::string table;
  std::string data;
  for (size_t i = 0; i < count; ++i) {
    const Element& element = waiting.elements[i];
    const size_t position = (count - i) * bolt::kElementBytes + data.size();
    if (level == 0) AppendLittle<uint32_t>(leaf_flags_, &table);
    AppendLittle<uint32_t>(static_cast<uint32_t>(position), &table);
    AppendLittle<uint32_t>(static_cast<uint32_t>(element.key.size()), &table);
    if (level == 0) {
      AppendLittle<uint32_t>(static_cast<uint32_t>(element.value.size()), &table);
    } else {
      AppendLittle<uint64_t>(element.child, &table);
    }
    data.append(element.key).append(element.value);
    waiting.bytes -= element.bytes();
  }
  const size_t used = bolt::kPageHeadBytes + table.size() + data.size();
  const uint64_t pages = (used + kPageBytes - 1) / kPageBytes;
  pages_.append(PageHead(next_page_, level == 0 ? bolt::kLeaf : bolt::kBranch, count, pages));
  pages_.append(table).append(data).append(pages * kPageBytes - used, '\0');
  Element parent{.key = count == 0 ? "" : waiting.elements.front().key, .child = next_page_};
  next_page_ += pages;
  waiting.elements.erase(waiting.elements.begin(),
                         waiting.elements.begin() + static_cast<ptrdiff_t>(count));
  return parent;
}

// Returns the root page.
uint64_t BoltWriter::EndTree() {
  for (size_t level = 0;; ++level) {
    Element parent = WritePage(level, levels_[level].elements.size());
    if (level + 1 == levels_.size()) {
      levels_.resize(1);
      return parent.child;
    }
    Push(level + 1, std::move(parent));
  }
}

void BoltWriter::EndBucket() {
  if (!bucket_.empty()) roots_[std::exchange(bucket_, {})] = EndTree();
}

BoltLayout BoltWriter::Finish() {
  EndBucket();
  leaf_flags_ = bolt::kBucketElement;
  for (const auto& [name, root] : roots_) Add(name, BucketValue(root));
  const uint64_t root = EndTree();
  return {.root = root, .bytes = next_page_ * kPageBytes};
}

}  // namespace keelson::storage
