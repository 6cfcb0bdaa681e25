#include "cluster/content/manifest.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/view.h"
#include "cluster/model/digest.h"

namespace keelson::content {
namespace {

std::optional<std::pair<std::string, Entry>> ReadManifestLine(absl::string_view line) {
  const std::vector<absl::string_view> fields = absl::StrSplit(line, '\t');
  if (fields.size() != 7 || fields[0].size() != 1) return std::nullopt;
  Entry entry{.kind = static_cast<Entry::Kind>(fields[0][0])};
  std::string path;
  const bool parsed = absl::SimpleAtoi(fields[1], &entry.owner.mode) &&
                      absl::SimpleAtoi(fields[2], &entry.owner.uid) &&
                      absl::SimpleAtoi(fields[3], &entry.owner.gid) &&
                      absl::SimpleAtoi(fields[4], &entry.size) &&
                      absl::CUnescape(fields[5], &entry.value) && absl::CUnescape(fields[6], &path);
  const bool valid = entry.is_file() ? IsDigest(entry.value)
                                     : entry.is_directory() || entry.kind == Entry::Kind::kLink;
  if (!parsed || !valid || !IsInnerPath(path)) return std::nullopt;
  return std::pair(std::move(path), std::move(entry));
}

}  // namespace

std::string ToText(const Manifest& manifest) {
  std::string text;
  for (const auto& [path, entry] : manifest) {
    text += static_cast<char>(entry.kind);
    absl::StrAppend(&text, "\t", entry.owner.mode, "\t", entry.owner.uid, "\t", entry.owner.gid,
                    "\t", entry.size, "\t", absl::CEscape(entry.value), "\t", absl::CEscape(path),
                    "\n");
  }
  return text;
}

absl::StatusOr<Manifest> ReadManifest(std::string_view text) {
  Manifest manifest;
  for (const absl::string_view line : absl::StrSplit(ToAbsl(text), '\n', absl::SkipEmpty())) {
    auto entry = ReadManifestLine(line);
    if (!entry) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", manifest.size() + 1, " of a list of files is malformed"));
    }
    manifest.insert(manifest.end(), *std::move(entry));
  }
  return manifest;
}

std::string DigestOf(std::string_view bytes) { return model::HexDigest(bytes); }

bool IsDigest(std::string_view text) {
  return text.size() == 2 * Sha256::kDigestBytes &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

bool IsInnerPath(std::string_view path) {
  if (path.empty()) return true;
  for (const absl::string_view name : absl::StrSplit(ToAbsl(path), '/')) {
    if (name.empty() || name == "." || name == "..") return false;
  }
  return path.find('\0') == std::string_view::npos;
}

bool Contains(std::string_view directory, std::string_view path) {
  return directory.empty() || model::IsAtOrBelow(path, directory);
}

std::string Join(const std::string& directory, const std::string& path) {
  return absl::StrCat(directory, directory.empty() || path.empty() ? "" : "/", path);
}

std::string ParentOf(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

std::string NameOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

}  // namespace keelson::content
