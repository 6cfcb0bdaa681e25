#include "cluster/compose/data_places.h"

#include <filesystem>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "cluster/compose/paths.h"
#include "cluster/model/digest.h"
#include "cluster/model/volume.h"

namespace keelson::compose {
namespace {

constexpr size_t kNameHashDigits = 6;
constexpr int kMaxLinksInPath = 40;
constexpr char kFileMark[] = ":file";

std::string StemOfPath(const std::string& path) {
  std::string stem;
  for (const char c : path) {
    const bool plain = absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '.';
    if (plain && (c != '.' || !stem.empty())) stem += c;
    if (!plain && !stem.empty() && stem.back() != '-') stem += '-';
  }
  return stem;
}

// The name is the same for each `up`, and is not that of a named volume.
std::string DataName(const std::string& application, const std::string& path) {
  const std::string stem = StemOfPath(path);
  return absl::StrCat(application, "_", stem.empty() ? "project" : stem, "-",
                      model::HexDigest(path).substr(0, kNameHashDigits));
}

std::string LastPartOf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

// A file's volume is a directory that holds the file.
Mount::Place PlaceOfFile(const std::string& application, const std::string& path) {
  return {DataName(application, path + kFileMark), LastPartOf(path), true};
}

// Follows only the links that stay in the project. Other links differ between checkouts, and the
// volume of a path must not.
std::string ResolveLinks(const Project& project, Files& files, std::string path) {
  const Paths paths{.project = project.directory, .base = project.directory};
  int links = 0;
  for (size_t end = 1; path.starts_with("./") && end < path.size() && links < kMaxLinksInPath;) {
    end = std::min(path.find('/', end + 1), path.size());
    const std::filesystem::path step = PathFrom(project.directory, path.substr(0, end));
    const auto entry = files.Look(step);
    if (!entry.ok() || entry->link.empty()) continue;
    const std::string target = paths.Of(PathFrom(step.parent_path(), entry->link));
    if (target != "." && !target.starts_with("./")) break;
    path.replace(0, end, target);
    end = 1;
    ++links;
  }
  return path;
}

// Follows all links of an absolute path.
std::string PhysicalPathOf(Files& files, std::string path) {
  int links = 0;
  for (size_t end = 0; end < path.size() && links < kMaxLinksInPath;) {
    end = std::min(path.find('/', end + 1), path.size());
    const std::filesystem::path step = path.substr(0, end);
    const auto entry = files.Look(step);
    if (!entry.ok() || entry->link.empty()) continue;
    path.replace(0, end, PathFrom(step.parent_path(), entry->link));
    end = 0;
    ++links;
  }
  return path;
}

// A file such as .gitkeep does not count.
bool HasVisibleFiles(Files& files, const std::string& directory) {
  const auto entries = files.List(directory);
  return !entries.ok() || absl::c_any_of(*entries, [&](const Entry& entry) {
    if (entry.kind != Entry::Kind::kDirectory) return !entry.name.starts_with('.');
    return HasVisibleFiles(files, absl::StrCat(directory, "/", entry.name));
  });
}

std::optional<VolumeRoot> GuessRoot(const std::string& application, const std::string& volume,
                                    const std::string& start, std::span<const std::string> words,
                                    std::string_view separators) {
  if (words.empty()) {
    if (DataName(application, start) != volume) return std::nullopt;
    return VolumeRoot{start, {volume}};
  }
  if (words.size() == 1 && PlaceOfFile(application, start).volume == volume)
    return VolumeRoot{start, PlaceOfFile(application, start)};
  for (const char separator : separators) {
    const std::string longer = start + separator + words.front();
    if (auto root = GuessRoot(application, volume, longer, words.subspan(1), separators))
      return root;
  }
  return std::nullopt;
}

}  // namespace

void LocateMount(const Project& project, Files& files, const std::optional<Entry>& entry,
                 Mount* mount) {
  const bool is_file = entry && entry->kind == Entry::Kind::kFile;
  const std::string& path = mount->real_path = ResolveLinks(project, files, mount->path);
  if (path != mount->path && !is_file) mount->link_volume = DataName(project.name, mount->path);
  mount->is_empty = !entry || (!is_file && !HasVisibleFiles(files, mount->local));
  // A missing path may have been a directory or a file.
  if (!is_file) mount->places.push_back({DataName(project.name, path)});
  if (is_file || !entry) mount->places.push_back(PlaceOfFile(project.name, path));
  std::string subpath;
  for (std::string at = path; LastPartOf(at) != "." && LastPartOf(at) != "..";) {
    // The target of a link is not part of the directory that holds the link.
    const auto step = files.Look(PathFrom(project.directory, at));
    if (at.find('/') == std::string::npos || (step.ok() && !step->link.empty())) break;
    subpath = absl::StrCat(LastPartOf(at), subpath.empty() ? "" : "/", subpath);
    at.erase(at.rfind('/'));
    mount->places.push_back({DataName(project.name, at), subpath, is_file});
  }
}

void RemarkOnSeparateCopies(Files& files, Package* package) {
  std::map<std::string, std::string> physical;
  for (const Mount& mount : package->mounts)
    physical[mount.path] = PhysicalPathOf(files, mount.local);
  std::set<std::set<std::string>> reported;
  for (const Mount& outer : package->mounts) {
    const auto is_in_outer = [&outer](const Mount::Place& place) {
      return place.volume == outer.places.front().volume;
    };
    for (const Mount& inner : package->mounts) {
      if ((!outer.is_writable && !inner.is_writable) || absl::c_any_of(inner.places, is_in_outer) ||
          !model::IsAtOrBelow(physical[inner.path], physical[outer.path]) ||
          !reported.insert(std::set{outer.path, inner.path}).second)
        continue;
      package->remarks.push_back(
          absl::StrCat("Warning: ", outer.path, " and ", inner.path,
                       " share files here, but are separate copies in the cluster; mount ",
                       inner.path, " itself wherever its data is needed"));
    }
  }
}

std::optional<VolumeRoot> RootOfVolume(const std::string& application, const std::string& volume) {
  // Each further word multiplies the number of attempts.
  constexpr size_t kMaxWordsWithSpaces = 8;
  constexpr size_t kMaxWords = 12;
  if (!volume.starts_with(application + "_")) return std::nullopt;
  for (const char* top : {".", "..", "../.."}) {
    if (DataName(application, top) == volume) return VolumeRoot{top, {volume}};
  }
  const std::vector<std::string> words = absl::StrSplit(volume.substr(application.size() + 1), '-');
  if (words.size() < 2 || words.size() > kMaxWords || words.back().size() != kNameHashDigits)
    return std::nullopt;
  for (const char* start : {"./", "./.", "../", "../.", "../../"}) {
    auto root = GuessRoot(application, volume, start + words.front(),
                          std::span(words).subspan(1, words.size() - 2),
                          words.size() > kMaxWordsWithSpaces ? "/-" : "/- ");
    if (root) return root;
  }
  return std::nullopt;
}

bool MayLieBelow(const std::string& application, const std::string& volume,
                 const std::string& directory) {
  return volume.starts_with(absl::StrCat(application, "_", StemOfPath(directory + "/")));
}

std::optional<std::string> PathBelow(const std::string& directory, const std::string& path) {
  if (!path.starts_with(directory + "/")) return std::nullopt;
  std::string rest = path.substr(directory.size() + 1);
  if (rest == ".." || rest.starts_with("../")) return std::nullopt;
  return rest;
}

}  // namespace keelson::compose
