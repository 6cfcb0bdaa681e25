#include "cluster/control/deploy/released_files.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/await.h"
#include "cluster/agent/files/manifest.h"
#include "cluster/agent/files/stored_file.h"
#include "cluster/compose/ship.h"
#include "cluster/control/data/nested_volumes.h"

namespace keelson::control {
namespace {

bool FitsIntoStore(const content::Manifest& files) {
  uint64_t total = 0;
  std::map<std::string_view, uint64_t> sizes;
  for (const auto& [path, entry] : files) {
    if (entry.size > compose::kLargestFile) return false;
    if (entry.is_file() && sizes.emplace(entry.value, entry.size).second) total += entry.size;
  }
  return total <= compose::kLargestApplication && files.size() <= compose::kMaxTreeEntries + 1;
}

// That manifest lists the entries of a directory directly after it.
std::string ReleasedManifestOf(const content::Manifest& files) {
  std::map<std::string, JsonValue> lines;
  for (const auto& [path, entry] : files) {
    if (path.empty()) continue;
    std::string key = path;
    std::replace(key.begin(), key.end(), '/', '\0');
    JsonValue& line = lines[key] = JsonValue::Object({{"path", JsonValue::Text(path)}});
    if (entry.kind == content::Entry::Kind::kLink) {
      line.Set("link", JsonValue::Text(entry.value));
      continue;
    }
    using Kind = compose::Entry::Kind;
    const compose::Entry plain{.kind = entry.is_file() ? Kind::kFile : Kind::kDirectory,
                               .mode = static_cast<uint32_t>(entry.owner.mode)};
    line.Set("mode", JsonValue::Int(compose::PlainMode(plain)));
    if (entry.is_file()) line.Set("file", JsonValue::Text(entry.value));
  }
  JsonValue manifest = JsonValue::Array();
  for (auto& [key, line] : lines) manifest.items.push_back(std::move(line));
  return ToJson(manifest);
}

}  // namespace

std::string ReleasedTreeOf(const content::Manifest& files) {
  return FitsIntoStore(files) ? content::DigestOf(ReleasedManifestOf(files)) : compose::kUnreadTree;
}

std::optional<std::vector<compose::ShippedFile>> ReleasedFilesOf(const content::Manifest& files,
                                                                 const std::string& directory) {
  if (!FitsIntoStore(files)) return std::nullopt;
  const std::string manifest = ReleasedManifestOf(files);
  std::vector<compose::ShippedFile> shipped = {
      {.sha256 = content::DigestOf(manifest), .size = manifest.size(), .content = manifest}};
  for (const auto& [path, entry] : files) {
    if (entry.is_file())
      shipped.push_back({entry.value, entry.size, content::Join(directory, path)});
  }
  return shipped;
}

Future<std::optional<content::Manifest>> ReadReleasedTree(const Context& context,
                                                          std::string tree) {
  using Kind = content::Entry::Kind;
  std::optional<content::Manifest> files = content::Manifest();
  (*files)[""].owner = content::kDefaultOwner;
  if (tree.empty()) co_return files;
  KEELSON_AWAIT_RESULT(text, agent::ReadStoredFile(context.client.kv(), tree));
  if (absl::IsNotFound(text.status())) co_return std::optional<content::Manifest>();
  const auto entries = text.ok() ? agent::ReadManifest(*text) : text.status();
  if (!entries.ok()) co_return entries.status();
  for (const agent::ManifestEntry& entry : *entries) {
    content::Entry& file = (*files)[entry.path];
    if (entry.file) file.kind = Kind::kFile;
    if (entry.link) file.kind = Kind::kLink;
    file.owner = {entry.mode.value_or(0777), entry.uid, entry.gid};
    file.value = entry.link.value_or(entry.file.value_or(""));
  }
  co_return files;
}

void UndoDataContent(model::MountSpec* mount) {
  if (!mount->content || IsNestedMount(*mount)) return;
  if (mount->content->replaces) {
    mount->type = *mount->content->replaces;
    mount->source = std::exchange(mount->tree, "");
  } else if (!mount->content->subpath.empty()) {
    return;  // That release cannot mount a part of a directory.
  }
  mount->content.reset();
}

void UndoDataContent(model::ServiceSpec* spec) {
  std::erase_if(spec->mounts, IsNestedMount);
  for (model::MountSpec& mount : spec->mounts) UndoDataContent(&mount);
}

void UndoFileOwners(model::ServiceSpec* spec) {
  for (model::MountSpec& mount : spec->mounts) {
    mount.owner.reset();
    mount.owned_tree.clear();
  }
}

void UndoRelabelling(model::ServiceSpec* spec) {
  for (model::MountSpec& mount : spec->mounts) mount.relabel.clear();
}

}  // namespace keelson::control
