#include "cluster/drivers/restic/attributes.h"

#include <fts.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/os.h"
#include "base/try.h"
#include "base/utf8.h"

namespace keelson::restic {
namespace {

bool IsOfApplication(const std::string& name) {
  return name.starts_with("user.") || name.starts_with("trusted.") ||
         name.starts_with("system.posix_acl_") || name == "security.capability";
}

bool SupportsAttribute(const std::string& path, const char* name) {
  return os::GetAttribute(path.c_str(), name, {}, os::Links::kFollow) >= 0 || errno != ENOTSUP;
}

// Every user can read the report of a host, so the error does not name the file.
absl::Status CheckAttribute(const std::string& directory, const std::string& path,
                            const std::string& name) {
  const std::string file = absl::StrCat(directory, "/", path);
  if (!IsOfApplication(name) ||
      os::GetAttribute(file.c_str(), name.c_str(), {}, os::Links::kKeep) >= 0)
    return {};
  return absl::DataLossError(absl::StrCat(
      "the file system of ", directory, " has refused the extended attribute ", name,
      " of a restored file; restore on another host, or mount a file system there that keeps it"));
}

// A sink for a tar archive in the format pax. The attributes of a file are in an entry of the type
// `x` before it, as records "LENGTH KEY=VALUE\n".
class ArchiveChecker {
 public:
  explicit ArchiveChecker(std::string directory) : directory_(std::move(directory)) {}

  absl::Status operator()(std::string_view part) {
    while (!part.empty()) {
      const size_t count = std::min(part.size(), remaining_);
      if (section_ != Section::kContent) text_.append(part.substr(0, count));
      part.remove_prefix(count);
      remaining_ -= count;
      if (remaining_ > 0) break;
      if (section_ == Section::kHeader) {
        KEELSON_TRY(ReadHeader());
      } else {
        ReadRecords();
        section_ = Section::kHeader;
        remaining_ = kBlock;
      }
      text_.clear();
    }
    return absl::OkStatus();
  }

 private:
  enum class Section { kHeader, kRecords, kContent };
  static constexpr size_t kBlock = 512;

  absl::Status ReadHeader() {
    constexpr size_t kNameBytes = 100;
    constexpr size_t kSizeAt = 124;
    constexpr size_t kTypeAt = 156;
    auto records = std::exchange(records_, {});
    const size_t size = records.contains("size") ? strtoull(records["size"].c_str(), nullptr, 10)
                                                 : strtoull(&text_[kSizeAt], nullptr, 8);
    remaining_ = (size + kBlock - 1) / kBlock * kBlock;
    section_ = text_[kTypeAt] == 'x' ? Section::kRecords : Section::kContent;
    records.try_emplace("path", text_.substr(0, std::min(text_.find('\0'), kNameBytes)));
    for (const auto& [key, value] : records) {
      absl::string_view name = key;
      const bool is_acl = absl::ConsumePrefix(&name, "SCHILY.acl.");
      if (!is_acl && !absl::ConsumePrefix(&name, "SCHILY.xattr.")) continue;
      KEELSON_TRY(CheckAttribute(directory_, records.at("path"),
                                 absl::StrCat(is_acl ? "system.posix_acl_" : "", name)));
    }
    return absl::OkStatus();
  }

  void ReadRecords() {
    for (size_t at = 0; at < text_.size();) {
      const size_t length = strtoull(&text_[at], nullptr, 10);
      if (length == 0 || length > text_.size()) return;
      const std::string record = text_.substr(at, length - 1);
      const size_t key = record.find(' ') + 1;
      const size_t equals = record.find('=');
      records_[record.substr(key, equals - key)] = record.substr(equals + 1);
      at += length;
    }
  }

  std::string directory_;
  Section section_ = Section::kHeader;
  size_t remaining_ = kBlock;  // Of the section.
  std::string text_;
  std::map<std::string, std::string> records_;
};

// Returns null if the tree has no such entry. A tree can be too large to parse it as a whole.
absl::StatusOr<JsonValue> FindInTree(const RestoredSnapshot& restored, const std::string& tree,
                                     const std::string& name) {
  KEELSON_TRY(CheckId(tree));
  // restic quotes a name as a string of Go, and then as one of JSON.
  const std::string quoted = absl::StrReplaceAll(
      name,
      {{"\\", R"(\\\\)"}, {"\"", R"(\\\")"}, {"&", "\\u0026"}, {"<", "\\u003c"}, {">", "\\u003e"}});
  const std::string start = absl::StrCat(R"({"name":")", quoted, R"(","type":)");
  JsonValue node;
  std::string text;
  const Sink find = [&](std::string_view part) {
    if (!node.is_null()) return absl::OkStatus();
    text.append(part);
    text.erase(0, std::min(text.find(start), text.size() - std::min(text.size(), start.size())));
    if (std::string_view rest = text; rest.starts_with(start))
      node = TakeJson(rest).value_or(JsonValue());
    return absl::OkStatus();
  };
  KEELSON_TRY(restored.run({.words = {"cat", "--no-lock", "blob", tree}, .output = find}));
  return node;
}

}  // namespace

TreeSurvey SurveyTree(std::string tree) {
  char* roots[] = {tree.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> walk(
      fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, nullptr), fts_close);
  if (walk == nullptr) return {};
  TreeSurvey survey;
  constexpr size_t kMaxListBytes = 64 << 10;  // the limit of Linux
  std::string list(kMaxListBytes, '\0');
  while (const FTSENT* const entry = fts_read(walk.get())) {
    if (entry->fts_info == FTS_DP) continue;
    std::error_code is_no_link;
    if (!IsUtf8(std::filesystem::read_symlink(entry->fts_path, is_no_link).native()))
      ++survey.binary_links;
    const ssize_t size = os::ListAttributes(entry->fts_path, list);
    if (size <= 0) continue;
    const std::vector<std::string> names =
        absl::StrSplit(absl::string_view(list.data(), static_cast<size_t>(size)), '\0');
    survey.attributes += std::count_if(names.begin(), names.end(), IsOfApplication);
  }
  return survey;
}

absl::Status CheckAllAttributes(const RestoredSnapshot& restored, int64_t counted) {
  const std::string& directory = restored.directory;
  // A backup of d3e5289 has no count, so it may have lost all of its attributes.
  const bool may_lack_all =
      counted == 0 && !(SupportsAttribute(directory, "user.keelson") &&
                        SupportsAttribute(directory, "system.posix_acl_access"));
  if (!may_lack_all && SurveyTree(directory).attributes == counted) return absl::OkStatus();
  return restored.run(
      {.words = {"dump", "--no-lock", restored.id, "/"}, .output = ArchiveChecker(directory)});
}

absl::Status CheckAttributesAlong(const RestoredSnapshot& restored, const std::string& path) {
  std::string text;
  KEELSON_TRY(restored.run({.words = {"cat", "--quiet", "--no-lock", "snapshot", restored.id},
                            .output = AppendTo(&text)}));
  KEELSON_TRY_VALUE(snapshot, ParseJson(text));
  std::string tree = snapshot.TextOf("tree");
  std::string walked = ".";
  const std::vector<std::string> names = absl::StrSplit(path, '/', absl::SkipEmpty());
  for (const std::string& name : names) {
    if (tree.empty()) break;
    KEELSON_TRY_VALUE(node, FindInTree(restored, tree, name));
    absl::StrAppend(&walked, "/", name);
    for (const JsonValue& attribute : node.ItemsOf("extended_attributes"))
      KEELSON_TRY(CheckAttribute(restored.directory, walked, attribute.TextOf("name")));
    tree = node.TextOf("subtree");
  }
  return absl::OkStatus();
}

}  // namespace keelson::restic
