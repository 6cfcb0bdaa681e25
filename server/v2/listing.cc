#include "server/v2/listing.h"

#include <map>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/try.h"
#include "server/v2/responses.h"
#include "server/v2store/keys.h"
#include "server/v2store/lookup.h"

namespace keelson::server::v2 {
namespace {

class Listing {
 public:
  Listing(const storage::ReadView& view, const v1::V2Node& directory, const ListingOptions& options)
      : view_(view), options_(options), root_{directory} {}

  // Returns false if the listing is too long for the loop.
  absl::StatusOr<bool> Read() {
    KEELSON_TRY_VALUE(has_files, Scan("", [this](auto path, auto& pair) { AddKey(path, pair); }));
    if (!has_files) return false;
    return Scan(kRecords, [this](auto path, auto& pair) { AddRecord(path, pair); });
  }

  std::string Json() const {
    std::string json;
    Append(root_, &json);
    return json;
  }

 private:
  struct Entry {
    v1::V2Node node;
    std::map<std::string, Entry, std::less<>> children = {};  // by name
  };
  using Visit = absl::FunctionRef<void(std::string_view path, const storage::KeyValueRef& pair)>;

  // Visits the visible keys `space` + PATH. A listing of one level jumps over subdirectories.
  absl::StatusOr<bool> Scan(std::string_view space, Visit visit) {
    constexpr size_t kSlicesOnLoop = 12;
    constexpr size_t kBytesOnLoop = 256 << 10;
    const storage::SliceBudget slice{
        .max_keys = options_.on_loop || !options_.recursive ? 32U : 1000U,
        .max_bytes = kBytesOnLoop};
    const std::string prefix = std::string(space).append(Below(root_.node.key()));
    storage::KeyRange range = storage::KeyRange::Prefix(prefix);
    KEELSON_TRY_VALUE(cursor, view_.Range(range));
    while (!cursor->done()) {
      if (options_.on_loop && (++slices_ > kSlicesOnLoop || bytes_ > kBytesOnLoop)) return false;
      std::string behind_subdirectory;
      KEELSON_TRY(cursor->Visit(slice, [&](const storage::KeyValueRef& pair) {
        const std::string_view path = pair.key.substr(space.size());
        const bool is_listed = path != "/" && IsPath(path);
        if (is_listed) visit(path, pair);
        const size_t slash = pair.key.find('/', prefix.size());
        const bool jumps = is_listed && !options_.recursive && slash != path.npos;
        behind_subdirectory = jumps ? std::string(pair.key.substr(0, slash)) + '0' : "";
      }));
      if (bytes_ > kMaxListingBytes) {
        return absl::ResourceExhaustedError(
            absl::StrCat("the directory has more than ", kMaxListingBytes >> 20,
                         " MiB; read its subdirectories one by one"));
      }
      if (behind_subdirectory.empty() || cursor->done()) continue;
      range.begin = std::move(behind_subdirectory);
      KEELSON_TRY_VALUE(next, view_.Range(range));
      cursor = std::move(next);
    }
    return true;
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

  // The depth of the recursion is at most kMaxDepth.
  void Append(const Entry& entry, std::string* json) const {
    AppendNodeHead(entry.node, options_.now_ms, json);
    const char* separator = ",\"nodes\":[";
    for (const auto& [name, child] : entry.children) {
      json->append(std::exchange(separator, ","));
      Append(child, json);
    }
    if (!entry.children.empty()) json->push_back(']');
    AppendNodeTail(entry.node, json);
  }

  const storage::ReadView& view_;
  const ListingOptions options_;
  Entry root_;
  size_t slices_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

absl::StatusOr<std::optional<std::string>> ListDirectory(const storage::ReadView& view,
                                                         const v1::V2Node& directory,
                                                         const ListingOptions& options) {
  Listing listing(view, directory, options);
  KEELSON_TRY_VALUE(is_complete, listing.Read());
  return is_complete ? std::optional(listing.Json()) : std::nullopt;
}

}  // namespace keelson::server::v2
