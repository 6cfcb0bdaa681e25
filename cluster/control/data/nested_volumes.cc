#include "cluster/control/data/nested_volumes.h"

#include <utility>

#include "absl/algorithm/container.h"

namespace keelson::control {
namespace {

// MountSpec::tree of a nested mount. No store has this tree, so an older agent refuses the mount.
constexpr char kNestedTree[] = "nested";

// Whether a link, or an entry of the other kind, has taken the place of the volume in `files`.
bool IsDisplaced(const content::Manifest& files, const std::string& path, bool is_file) {
  using Kind = content::Entry::Kind;
  for (std::string at = path;; at = content::ParentOf(at)) {
    const auto entry = files.find(at);
    const Kind expected = is_file && at == path ? Kind::kFile : Kind::kDirectory;
    if (entry != files.end() && entry->second.kind != expected) return true;
    if (at.empty()) return false;
  }
}

// Moves `path` and all below it into a manifest of its own. Returns null if `files` lacks it.
std::shared_ptr<const content::Manifest> ExtractFiles(const std::string& path,
                                                      content::Manifest* files) {
  const auto top = files->extract(path);
  if (!top) return nullptr;
  content::Manifest inner = {{"", top.mapped()}};
  const std::string prefix = path + "/";
  for (auto at = files->lower_bound(prefix); at != files->end() && at->first.starts_with(prefix);
       at = files->erase(at)) {
    inner.emplace(at->first.substr(prefix.size()), std::move(at->second));
  }
  return std::make_shared<const content::Manifest>(std::move(inner));
}

// Whether the compose file mounts something else at `target`, or between it and `outer`.
bool IsCovered(const model::ServiceSpec& spec, const std::string& outer,
               const std::string& target) {
  return absl::c_any_of(spec.mounts, [&](const model::MountSpec& other) {
    const std::string_view at = model::WithoutTrailingSlash(other.target);
    return !IsNestedMount(other) && at.size() > outer.size() && model::IsAtOrBelow(target, at);
  });
}

}  // namespace

bool IsNestedMount(const model::MountSpec& mount) { return mount.tree == kNestedTree; }

std::vector<DataPath> NestInnerVolumes(const VolumeChoice& choice, DataPath* outer,
                                       model::ApplicationSpec* application) {
  const compose::Mount& mount = outer->mount;
  const std::map<std::string, VolumeChoice::Place> volumes = choice.InnerVolumesOf(mount);
  if (volumes.empty()) return {};
  const model::MountSpec parent = *FindMount(*application, mount.service, mount.target);
  const std::string top(model::WithoutTrailingSlash(parent.target));
  model::ServiceSpec spec = *application->services.at(mount.service);
  content::Manifest files = outer->files != nullptr ? *outer->files : content::Manifest();
  std::vector<DataPath> nested;
  // The deepest volume takes its files first.
  for (auto at = volumes.rbegin(); at != volumes.rend(); ++at) {
    const auto& [path, place] = *at;
    if (parent.content->is_file || IsDisplaced(files, path, place.is_file)) continue;
    DataPath inner{.mount = {.service = mount.service,
                             .target = content::Join(top, path),
                             .path = content::Join(mount.path, path),
                             .local = content::Join(mount.local, path),
                             .is_writable = mount.is_writable},
                   .volume = place.volume,
                   .files = ExtractFiles(path, &files),
                   .outer_target = mount.target};
    if (IsCovered(spec, top, inner.mount.target)) continue;
    spec.mounts.push_back(
        {.type = model::MountType::kData,
         .source = place.volume,
         .target = inner.mount.target,
         .read_only = parent.read_only,
         .tree = kNestedTree,
         .content = model::DataContent{.subpath = place.subpath, .is_file = place.is_file},
         .relabel = parent.relabel});
    nested.push_back(std::move(inner));
  }
  if (outer->files != nullptr)
    outer->files = std::make_shared<const content::Manifest>(std::move(files));
  application->services.at(mount.service) = std::move(spec);
  return nested;
}

}  // namespace keelson::control
