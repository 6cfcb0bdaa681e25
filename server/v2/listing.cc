#include "server/v2/listing.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "server/v2/responses.h"
#include "server/v2store/keys.h"
#include "server/v2store/lookup.h"

namespace keelson::server::v2 {

class Listing::Tree {
 public:
  Tree(storage::ReadViewPtr view, const v1::V2Node& directory, const ListingOptions& options)
      : view_(std::move(view)), options_(options), root_{directory} {}

  absl::StatusOr<bool> Step() {
    constexpr int kScansInAStep = 12;
    const size_t end = bytes_ + kBytesInAStep;
    for (int scans = 0; phase_ != Phase::kJson; ++scans) {
      if (scans == kScansInAStep || bytes_ > end) return false;
      KEELSON_TRY(Scan());
      if (bytes_ > kMaxListingBytes) {
        return absl::ResourceExhaustedError(
            absl::StrCat("the directory has more than ", kMaxListingBytes >> 20,
                         " MiB; read its subdirectories one by one"));
      }
    }
    return AppendSomeJson();
  }

  size_t held_bytes() const { return std::max(bytes_, json_.size()); }
  std::string TakeBody() { return std::move(json_); }

 private:
  static constexpr size_t kBytesInAStep = 256 << 10;

  enum class Phase { kKeys, kRecordKeys, kJson };
  struct Entry {
    v1::V2Node node;
    std::map<std::string, Entry, std::less<>> children = {};  // by name
    bool has_listed_child = false;
  };

  // Adds the next few visible keys of the phase. A listing of one level jumps over subdirectories.
  absl::Status Scan() {
    const bool reads_keys = phase_ == Phase::kKeys;
    const std::string_view space = reads_keys ? "" : std::string_view(kRecords);
    const std::string prefix = std::string(space).append(Below(root_.node.key()));
    if (cursor_ == nullptr || !jump_to_.empty()) {
      storage::KeyRange range = storage::KeyRange::Prefix(prefix);
      if (cursor_ != nullptr) range.begin = jump_to_;
      KEELSON_TRY_VALUE(cursor, view_->Range(std::move(range)));
      cursor_ = std::move(cursor);
      jump_to_.clear();
    }
    const auto add = [&](const storage::KeyValueRef& pair) {
      const std::string_view path = pair.key.substr(space.size());
      const bool is_listed = path != "/" && IsPath(path);
      if (is_listed) reads_keys ? AddKey(path, pair) : AddRecord(path, pair);
      const size_t slash = pair.key.find('/', prefix.size());
      const bool jumps = is_listed && !options_.recursive && slash != path.npos;
      jump_to_ = jumps ? std::string(pair.key.substr(0, slash)) + '0' : "";
    };
    if (!cursor_->done())
      KEELSON_TRY(cursor_->Visit({.max_keys = 32, .max_bytes = kBytesInAStep}, add));
    if (cursor_->done()) {
      cursor_ = nullptr;
      phase_ = reads_keys ? Phase::kRecordKeys : Phase::kJson;
    }
    return absl::OkStatus();
  }

  // Adds the entries down to `path` that are missing, as directories that `pair` implies. Returns
  // the entry of `path`, or null if it is hidden, too deep for this listing, or below a file.
  Entry* Reach(std::string_view path, const storage::KeyValueRef& pair) {
    constexpr size_t kEntryOverhead = 200;
    Entry* entry = &root_;
    for (size_t begin = Below(root_.node.key()).size(); begin < path.size();) {
      const size_t end = std::min(path.find('/', begin), path.size());
      const std::string_view name = path.substr(begin, end - begin);
      if (name.starts_with('_') || !entry->node.dir() || (entry != &root_ && !options_.recursive))
        return nullptr;
      auto child = entry->children.find(name);
      if (child == entry->children.end()) {
        child =
            entry->children.emplace(name, Entry{ImpliedDirectory(path.substr(0, end), pair)}).first;
        bytes_ += kEntryOverhead + end;
      }
      entry = &child->second;
      begin = end + 1;
    }
    return entry;
  }

  // A file comes before the keys below its name, so it has no children yet.
  void AddKey(std::string_view path, const storage::KeyValueRef& pair) {
    Entry* const entry = Reach(path, pair);
    if (entry == nullptr) return;
    entry->node = FileOf(pair);
    bytes_ += pair.value.size();
  }

  void AddRecord(std::string_view path, const storage::KeyValueRef& pair) {
    std::optional<v1::V2Node> record = DecodeRecord(pair.value);
    if (!record) return;
    Entry* const entry = record->dir() ? Reach(path, pair) : FindEntry(path);
    if (entry == nullptr) return;
    if (!entry->node.dir()) return AddRecordToFile(*record, &entry->node);
    if (!record->dir()) return;
    entry->node = *std::move(record);
    entry->node.set_key(std::string(path));
  }

  Entry* FindEntry(std::string_view path) {
    Entry* entry = &root_;
    for (size_t begin = Below(root_.node.key()).size(); entry != nullptr && begin < path.size();) {
      const std::string_view name = path.substr(begin, path.find('/', begin) - begin);
      const auto child = entry->children.find(name);
      entry = child == entry->children.end() ? nullptr : &child->second;
      begin += name.size() + 1;
    }
    return entry;
  }

  void OpenInJson(Entry& entry) {
    AppendNodeHead(entry.node, options_.now_ms, &json_);
    open_.push_back(&entry);
  }

  // Frees each entry once it is in the JSON. Returns true after the last one.
  bool AppendSomeJson() {
    if (json_.empty()) {
      json_.reserve(bytes_);
      json_.append("{\"action\":\"get\",\"node\":");
      OpenInJson(root_);
    }
    for (const size_t end = json_.size() + kBytesInAStep; !open_.empty() && json_.size() < end;) {
      Entry& entry = *open_.back();
      if (!entry.children.empty()) {
        json_.append(std::exchange(entry.has_listed_child, true) ? "," : ",\"nodes\":[");
        OpenInJson(entry.children.begin()->second);
        continue;
      }
      if (entry.has_listed_child) json_.push_back(']');
      AppendNodeTail(entry.node, &json_);
      open_.pop_back();
      if (!open_.empty()) open_.back()->children.erase(open_.back()->children.begin());
    }
    if (open_.empty()) json_.append("}\n");
    return open_.empty();
  }

  const storage::ReadViewPtr view_;
  const ListingOptions options_;
  Phase phase_ = Phase::kKeys;
  std::unique_ptr<storage::RangeCursor> cursor_;
  std::string jump_to_;
  Entry root_;
  size_t bytes_ = 0;
  std::vector<Entry*> open_;  // From the root to the entry at which the JSON ends.
  std::string json_;
};

Listing::Listing(storage::ReadViewPtr view, const v1::V2Node& directory,
                 const ListingOptions& options)
    : tree_(std::make_unique<Tree>(std::move(view), directory, options)) {}
Listing::~Listing() = default;

absl::StatusOr<bool> Listing::Step() { return tree_->Step(); }
size_t Listing::held_bytes() const { return tree_->held_bytes(); }
std::string Listing::TakeBody() { return tree_->TakeBody(); }

}  // namespace keelson::server::v2
