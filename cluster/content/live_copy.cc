#include "cluster/content/live_copy.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_split.h"

namespace keelson::content {
namespace {

// Tools rewrite these files wherever they run, so they differ without being anyone's data.
bool IsCachePath(const std::string& path) {
  const std::vector<absl::string_view> names = absl::StrSplit(path, '/', absl::SkipEmpty());
  return absl::c_any_of(names, [](absl::string_view name) {
    return name[0] == '.' || name == "__pycache__" || name == "node_modules";
  });
}

// As in Git and grep, a file is binary if its beginning has a null byte.
bool IsBinary(const Directory& directory, const std::string& path) {
  bool is_binary = false;
  const auto inspect = [&is_binary](std::string_view part) {
    is_binary = part.find('\0') != std::string_view::npos;
    return absl::CancelledError("the first part is enough");
  };
  directory.Look(path, inspect).IgnoreError();
  return is_binary;
}

// Whether the user's content of the file is withheld, and not merely its owner or its deletion.
bool LosesContent(const MergeInput& input, const Merge& merge, const std::string& path) {
  const auto wanted = input.wanted.find(path);
  const auto delivered = merge.delivered.find(path);
  return wanted != input.wanted.end() && wanted->second.is_file() &&
         (delivered == merge.delivered.end() || !delivered->second.HasContentOf(wanted->second));
}

std::string InnermostMountOf(const MergeInput& input, std::string path) {
  while (path != input.subpath && !input.mounted.contains(path)) path = ParentOf(path);
  return path;
}

// Returns the outermost directory between `mount` and `file` that only containers have filled.
std::optional<std::string> DirectoryOfContainers(const MergeInput& input, const std::string& mount,
                                                 std::string file) {
  std::optional<std::string> outermost;
  while (file != mount) {
    file = ParentOf(file);
    if (HasFilesAt(input.delivered, file)) break;
    outermost = file;
  }
  return outermost;
}

void WithholdDirectory(const MergeInput& input, const std::string& top, Merge& merge) {
  const auto is_inside = [&top](const std::string& path) { return Contains(top, path); };
  std::erase_if(merge.changes, [&](const Change& change) { return is_inside(change.path); });
  std::erase_if(merge.delivered, [&](const auto& entry) { return is_inside(entry.first); });
  for (const auto& entry : input.delivered) {
    if (is_inside(entry.first)) merge.delivered.insert(entry);
  }
  std::erase_if(merge.conflicts, is_inside);
  std::erase_if(merge.spared, is_inside);
  merge.conflicts.insert(top);
}

}  // namespace

void WithholdCopies(const MergeInput& input, const Directory& directory, Merge& merge) {
  std::set<std::string> withheld;
  for (const std::string& path : merge.conflicts) {
    if (!LosesContent(input, merge, path)) continue;
    const std::string mount = InnermostMountOf(input, path);
    if (merge.copies.contains(mount) || IsCachePath(path.substr(mount.size()))) continue;
    const std::optional<std::string> own = DirectoryOfContainers(input, mount, path);
    if (own == mount || (!merge.copies.contains(own.value_or(mount)) && IsBinary(directory, path)))
      merge.copies.insert(own.value_or(mount));
    if (own) withheld.insert(*own);
  }
  withheld.insert(merge.copies.begin(), merge.copies.end());
  // Inner directories go first, so that only the outermost one remains as a conflict.
  for (auto top = withheld.rbegin(); top != withheld.rend(); ++top)
    WithholdDirectory(input, *top, merge);
}

}  // namespace keelson::content
